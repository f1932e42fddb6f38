/** Loaded before a server: a client's pipeline is never interrupted, even if the machine stops the server for a while. */
import { TurnShare } from "../../../src/node/clients/turn-share.ts";

TurnShare.prototype.isOver = () => false;
