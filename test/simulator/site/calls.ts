/** A call from one box to another: the request and the answer take time, and either may get lost. */

import { splitAddress } from "../../../src/base/net/address.ts";
import type { Answer, BoxReport } from "../../../src/keeper/report.ts";
import type { Box } from "./node.ts";
import type { SiteWorld } from "./world.ts";

/** Decides whether one message arrives. */
export function passes({ network }: SiteWorld, source: Box, target: Box): boolean {
  return source === target || (network.connected(source, target) && !network.lost());
}

/** `onAnswer` is called once, unless the caller's process ends before. */
export function call(
  world: SiteWorld,
  caller: Box,
  contact: string,
  report: BoxReport,
  onAnswer: (answer: Answer) => void,
): void {
  const { ip: ownIp } = caller;
  const { network } = world;
  // A real box closes the link after a failed call, and further calls fail at once until it has a new one.
  const hasFailed = caller.answers.some((each) => each.contact === contact && "silence" in each);
  const failsAtOnce = world.options.hasRealTiming && hasFailed;
  const deadlineMs = world.nowMs + (failsAtOnce ? 0 : world.callTimeoutMs);
  const timeOut = (): void =>
    caller.later(Math.max(0, deadlineMs - world.nowMs), () =>
      onAnswer({ contact, silence: "does not answer" }),
    );
  const calledMs = world.nowMs;
  const carry = (sent: BoxReport): BoxReport =>
    world.isQuick ? sent : JSON.parse(JSON.stringify(sent));

  // The request arrives even if its sender has stopped meanwhile.
  const { keeper } = caller;
  world.after(network.delay(), () => {
    const callee = world.boxAt(splitAddress(contact).host);
    const reply = (action: () => void): void => {
      if (caller.keeper === keeper) action();
    };
    if (
      callee === undefined ||
      callee.frozenUntilMs > world.nowMs ||
      !passes(world, caller, callee) ||
      world.isWalled(caller, callee)
    ) {
      reply(timeOut);
      return;
    }
    callee.heartbeats?.hear(caller, calledMs);
    callee.beforeAnswer(carry(report), () => {
      const answeredMs = world.nowMs;
      if (callee.keeper?.isNews(report)) callee.onNews();
      const answered = callee.keeper?.onCall(carry(report), ownIp, callee.clockMs);
      const answer: Answer =
        answered === undefined
          ? { contact, silence: "refuses the connection" }
          : { contact, report: carry(answered), ip: callee.ip, ownIp };
      const arrive = (): void => {
        if (answered !== undefined) caller.heartbeats?.hear(callee, answeredMs);
        onAnswer({ ...answer, receivedMs: caller.clockMs });
      };
      world.after(network.delay(), () => reply(passes(world, callee, caller) ? arrive : timeOut));
    });
  });
}
