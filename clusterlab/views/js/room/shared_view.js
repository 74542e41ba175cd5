// The cluster view on a room's page. It receives the same messages as a notebook widget, and only while it is open.

import { channelTo } from "../channel.js";
import clusterView from "../cluster_view.js";
import { html } from "../dom.js";
import { followPosition } from "../position.js";

export class SharedView {
  // `mayControl` says whether this page may pause the cluster for everyone. Any other page shows a running cluster
  // only at the room's moment.
  constructor(send, mayControl = () => false) {
    this.channel = { ...channelTo(send), mayControl, isLed: () => !mayControl() };
    this.element = html("div", { class: "cl-room-view", hidden: true });
    this.close = null;
  }

  // The view, once it has its history.
  get view() {
    return this.close && this.element.clusterView.timeline ? this.element.clusterView : null;
  }

  setOpen(isOpen) {
    if (isOpen === Boolean(this.close)) return;
    this.close?.();
    this.element.hidden = !isOpen;
    this.setPosition(null);
    this.close = isOpen ? clusterView.render({ model: this.channel, el: this.element }) : null;
    if (isOpen) this.element.clusterView.status.write("Loading …", false);
  }

  setPosition(position) {
    this.position = position;
    this.element.toggleAttribute("data-follows", position !== null);
  }

  receive(content) {
    if (content.type === "records" && !this.view?.canAct) return; // the last batch of a stopped cluster
    if (content.type === "again" && this.close) {
      this.reloadsFrom = this.position?.chapter;
      this.setOpen(false);
      this.setOpen(true);
    } else if (content.type === "position") this.setPosition(content.position);
    else this.channel.deliver(content);
    const hasEvents = ["past", "records"].includes(content.type);
    if (this.view && (content.type === "position" || (hasEvents && this.mayBeAstray))) this.follow();
    this.element.toggleAttribute("data-led", Boolean(this.view?.live && !this.view.game && this.channel.isLed()));
  }

  // A pause can arrive before the events that lead up to it, and a guest's keys can leave the present.
  get mayBeAstray() {
    const { position, channel, view } = this;
    return position ? position.at_ms && !position.rate : channel.isLed() && view.isInPast;
  }

  // A guest loads a lecture's replay again for each step. Its animation still starts at the previous step.
  follow() {
    if (this.position?.chapter === this.reloadsFrom + 1) this.view.chapters?.open(this.reloadsFrom);
    this.reloadsFrom = undefined;
    followPosition(this.view, this.position);
  }
}
