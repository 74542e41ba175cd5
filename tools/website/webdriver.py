"""Firefox and WebKitGTK, driven by Selenium. Playwright can drive only its own builds of them.

Run this module to install geckodriver, which Debian lacks, from conda-forge.
"""

import os
import shutil
import socket
import subprocess
import sys
import time
import uuid
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from selenium import webdriver
from selenium.common import StaleElementReferenceException
from selenium.webdriver.common.actions.action_builder import ActionBuilder
from selenium.webdriver.common.by import By
from selenium.webdriver.remote.webdriver import WebDriver
from selenium.webdriver.remote.webelement import WebElement

from clusterlab.real.install import Package, install_packages
from tools.processes import kill_all, marked_processes
from website.paths import WORK

PACKAGES = {"WebKit": ("webkit2gtk-driver", "xvfb"), "Firefox": ("firefox-esr",)}
"""Debian's packages for each browser."""
NAMES = tuple(PACKAGES)
GECKODRIVER = WORK / "geckodriver" / "bin" / "geckodriver"
MARK = "CLUSTERLAB_TEST_BROWSER"
"""The environment variable that marks a browser's processes."""
LIMIT_S = 120
"""The limit for every wait; large enough for a busy machine."""
WIDTH, HEIGHT = 1366, 850
# Without these, GTK starts a message bus and other daemons that outlive the browser.
NO_DESKTOP = {
    "DBUS_SESSION_BUS_ADDRESS": "disabled:",
    "GIO_USE_VFS": "local",
    "GSETTINGS_BACKEND": "memory",
    "NO_AT_BRIDGE": "1",
}
# Emulating a GPU would take more CPU time than the page itself.
NO_GPU = {"WEBKIT_DISABLE_COMPOSITING_MODE": "1"}
# geckodriver already turns off telemetry and updates. These are the remaining requests.
FIREFOX_OFFLINE = {
    "media.gmp-manager.updateEnabled": False,
    "network.captive-portal-service.enabled": False,
    "network.connectivity-service.enabled": False,
    "network.proxy.allow_bypass": False,
    "network.proxy.failover_direct": False,
    "network.trr.mode": 5,
    "services.settings.server": "data:,#remote-settings-dummy/v1",
}
VISIBLE = """[...document.querySelectorAll(arguments[0])].find(
  (one) => one.getClientRects().length && getComputedStyle(one).visibility === "visible")"""
CLICK_POINT = """(async (element) => {
  const center = () => {
    const { x, y, width, height } = element.getBoundingClientRect();
    return [x + width / 2, y + height / 2];
  };
  const [x, y] = center();
  await new Promise((resolve) => setTimeout(resolve, 150));
  if (y < 0 || y > innerHeight) element.scrollIntoView({ block: "center" });
  const isStill = Math.hypot(center()[0] - x, center()[1] - y) < 3;
  return isStill && element.contains(document.elementFromPoint(x, y)) && [x, y].map(Math.round);
})(arguments[0])"""


class Tab:
    """A browser's only tab. Each action waits until it is possible."""

    def __init__(self, driver: WebDriver) -> None:
        self.driver = driver

    def goto(self, url: str) -> None:
        """Load a page from scratch, even if only the URL's fragment has changed."""
        self.driver.get("about:blank")
        self.driver.get(url)

    def evaluate(self, expression: str, *arguments: Any) -> Any:
        """Return the value of a JavaScript expression, which can read `arguments`."""
        return self.driver.execute_script(f"return {expression}", *arguments)

    def find(self, selector: str) -> WebElement | None:
        """Return the first visible element that matches, without waiting."""
        element: WebElement | None = self.evaluate(VISIBLE, selector)
        return element

    def wait_for(self, selector: str) -> WebElement:
        """Return the first visible element that matches."""
        element: WebElement = wait_until(lambda: self.find(selector), selector)
        return element

    def click(self, selector: str) -> None:
        """Click an element with the mouse, once it stands still and nothing covers it."""
        wait_until(lambda: self.try_click(selector), f"a click on {selector}")

    def try_click(self, selector: str) -> bool:
        """Click an element if that is possible now. Returns whether it was."""
        element = self.find(selector)
        point = element and self.evaluate(CLICK_POINT, element)
        if point:
            # Unlike `element.click`, this also works on a group in an SVG image.
            actions = ActionBuilder(self.driver, duration=0)
            actions.pointer_action.move_to_location(*point).click()
            actions.perform()
        return bool(point)

    def press(self, key: str, modifier: str | None = None) -> None:
        """Press a key in the element that has the focus."""
        self.driver.find_element(By.CSS_SELECTOR, ":focus").send_keys(modifier or "", key)


def wait_until(condition: Callable[[], Any], description: str) -> Any:
    """Return the first true result of `condition`."""
    deadline = time.monotonic() + LIMIT_S
    while time.monotonic() < deadline:
        with suppress(StaleElementReferenceException):  # the page is still changing
            if result := condition():
                return result
        time.sleep(0.2)
    raise TimeoutError(f"waited {LIMIT_S} s for {description}")


def find_firefox() -> str | None:
    """The path of Firefox, or None if it isn't installed."""
    return shutil.which("firefox-esr") or shutil.which("firefox")


def find_webkit() -> Path | None:
    """The path of WebKitGTK's browser, or None if it, its driver or Xvfb isn't installed."""
    if not (shutil.which("WebKitWebDriver") and shutil.which("Xvfb")):
        return None
    return min(Path("/usr/lib").glob("*/webkit2gtk-4.*/MiniBrowser"), default=None)


def problem(name: str) -> str:
    """Say what is missing to run one of the browsers in `NAMES`, or return "" if nothing is."""
    if name == "Firefox" and find_firefox() and not GECKODRIVER.exists():
        return f"geckodriver is missing (run: {sys.executable} -m {__spec__.name})"
    path = find_firefox() if name == "Firefox" else find_webkit()
    return "" if path else missing(name)


def missing(name: str) -> str:
    """Say how to install a browser."""
    return f"{name} is missing (on Debian: apt install {' '.join(PACKAGES[name])})"


@contextmanager
def open_tab(name: str, *, reduced_motion: bool = False) -> Iterator[Tab]:
    """Start a browser with an empty profile. It can reach only this machine."""
    if problem(name):
        sys.exit(problem(name))
    # Selenium would otherwise download drivers and report statistics.
    os.environ.update(SE_OFFLINE="true", SE_AVOID_STATS="true")
    mark = uuid.uuid4().hex
    with ExitStack() as stack:
        home = stack.enter_context(
            TemporaryDirectory(prefix="clusterlab-", ignore_cleanup_errors=True)
        )
        # Requests to other hosts go to a proxy that refuses them, because it never listens.
        proxy = stack.enter_context(socket.socket())
        proxy.bind(("127.0.0.1", 0))
        environment = {"PATH": os.environ["PATH"], "LANG": "C.UTF-8", "HOME": home, "TMPDIR": home}
        # The marks of the test session and of the CI step, which look for processes that are left.
        environment |= {k: v for k, v in os.environ.items() if k.startswith("CLUSTERLAB_TEST_")}
        if name == "WebKit":
            environment |= {"DISPLAY": stack.enter_context(_display(environment)), **NO_GPU}
        # The browser is killed, because asking it to quit can hang on a page with unsaved work.
        stack.callback(lambda: kill_all(marked_processes(mark, MARK)))
        start = _webkit if name == "WebKit" else _firefox
        port = proxy.getsockname()[1]
        driver = start({**environment, **NO_DESKTOP, MARK: mark}, port, reduced_motion)
        driver.command_executor.client_config.timeout = LIMIT_S
        driver.set_script_timeout(LIMIT_S)
        driver.set_window_size(WIDTH, HEIGHT)
        yield Tab(driver)


def _firefox(environment: dict[str, str], proxy_port: int, reduced_motion: bool) -> WebDriver:
    options = webdriver.FirefoxOptions()
    options.binary_location = str(find_firefox())
    options.add_argument("-headless")
    proxy = f"127.0.0.1:{proxy_port}"
    options.proxy = webdriver.Proxy({"httpProxy": proxy, "sslProxy": proxy})
    options.set_preference("ui.prefersReducedMotion", int(reduced_motion))
    for key, value in FIREFOX_OFFLINE.items():
        options.set_preference(key, value)
    environment = {**environment, "MOZ_REMOTE_SETTINGS_DEVTOOLS": "1"}  # allows the dummy server
    return webdriver.Firefox(options, webdriver.FirefoxService(str(GECKODRIVER), env=environment))


def _webkit(environment: dict[str, str], proxy_port: int, reduced_motion: bool) -> WebDriver:
    settings = Path(environment["HOME"], ".config", "gtk-3.0", "settings.ini")
    settings.parent.mkdir(parents=True)
    settings.write_text(f"[Settings]\ngtk-enable-animations={int(not reduced_motion)}\n", "utf-8")
    options = webdriver.WebKitGTKOptions()
    options.binary_location = str(find_webkit())
    options.add_argument("--automation")
    options.add_argument(f"--proxy=http://127.0.0.1:{proxy_port}")
    options.add_argument("--ignore-host=127.0.0.1")
    service = webdriver.WebKitGTKService(shutil.which("WebKitWebDriver"), env=environment)
    return webdriver.WebKitGTK(options, service)


@contextmanager
def _display(environment: dict[str, str]) -> Iterator[str]:
    """Run an X server without a screen, because WebKitGTK has no headless mode."""
    command = ["Xvfb", "-displayfd", "1", "-nolisten", "tcp", "-noreset"]
    command += ["-screen", "0", "1400x900x24"]
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as server:
        try:
            assert server.stdout is not None
            number = server.stdout.readline().strip()
            assert number, "Xvfb didn't start"
            yield f":{number}"
        finally:
            server.terminate()


def install_geckodriver() -> str:
    """Install geckodriver if it is missing. Returns an error message, or "" on success."""
    if GECKODRIVER.exists():
        return ""
    WORK.mkdir(exist_ok=True)
    package = Package("geckodriver", ("geckodriver >=0.36",), ("geckodriver",))
    with TemporaryDirectory(dir=WORK) as downloads:
        return install_packages([package], Path(downloads), GECKODRIVER.parents[1])


if __name__ == "__main__":
    sys.exit(install_geckodriver() or None)
