/** Loaded before the program: simulates a system on which our own event loop is not available. */
import { PolledLoop } from "../../../src/io/epoll/loop.ts";

PolledLoop.open = () => undefined;
