from .building_blocks import both as both
from .building_blocks import change as change
from .building_blocks import restart as restart
from .building_blocks import web as web
from .incident import Incident as Incident
from .scene import Scene as Scene
