/**
 * `Visit` implements `Visitor` for one dashboard session used from one client address. API handlers may use the object
 * as a key for caching their results.
 */
import { latin1 } from "../../base/bytes/bytes.ts";
import { dashboardApprovalsMax, dashboardDecodedBytesMax } from "../../base/limits.ts";
import { memoize } from "../../base/memoize.ts";
import {
  type Batch,
  type BatchResult,
  type Failure,
  type Words,
  wholeFleet,
} from "../../dashboard/protocol.ts";
import { ReplyReader } from "../../resp/reader.ts";
import type { Reply } from "../../resp/reply.ts";
import { rowOf } from "../command-rows.ts";
import type { DashboardModules } from "../context.ts";
import { silent } from "./channel.ts";
import { ownNode, type Route } from "./dial.ts";
import { ownAddressOf } from "./own-address.ts";
import { refused } from "./policy.ts";
import type { Runner } from "./runner.ts";
import type { Session } from "./sessions.ts";
import type { Source } from "./source.ts";
import { reasonForDistrust } from "./trust.ts";
import { CallRefusal, type Visitor } from "./visitor.ts";

export class Visit implements Visitor {
  readonly user: string;
  readonly password: string;

  constructor(
    private readonly session: Session,
    readonly source: Source,
    private readonly modules: DashboardModules,
    private readonly runner: Runner,
  ) {
    this.user = session.user;
    this.password = session.password;
  }

  get ownAddress(): string {
    return ownAddressOf(this.modules);
  }

  may(command: Words, database = 0): boolean {
    const { commands, access } = this.modules.node;
    const row = rowOf(commands, command);
    if (row === undefined || this.session.hasEnded) return false;
    // The engine expects the arguments that the command needs.
    const length = Math.max(command.length, Math.abs(row.arity));
    const argv = Array.from({ length }, (_, at) => latin1(command[at] ?? ""));
    return access.dryRun(this.user, row, argv, database) === undefined;
  }

  async ask(
    address: string,
    commands: readonly Words[],
    withinMs?: number,
    database = 0,
  ): Promise<Reply[] | Failure> {
    const { runner } = this;
    const refusal = this.refusalOf(address);
    if (refusal !== undefined) return refusal;
    const result = await runner.withAllowance((allowance) =>
      runner.run(this.routeTo(address), { commands, database }, { allowance, withinMs }),
    );
    if ("failure" in result) return result.failure;
    const limits = address === this.ownAddress ? {} : { bytesMax: dashboardDecodedBytesMax };
    const replies = new ReplyReader(limits).read(result.replies);
    return replies.length === commands.length ? replies : silent("The node's reply is invalid.");
  }

  /** The node gets the user's password, so the page may name only those for which `knows` is true. */
  run(
    batches: readonly Batch[],
    knows: (address: string) => Promise<boolean>,
  ): Promise<BatchResult[]> {
    const { runner } = this;
    const check = memoize(async (target: string): Promise<Failure | undefined> => {
      try {
        if (target === wholeFleet || target === this.ownAddress) return;
        if (await knows(target)) return this.refusalOf(target);
        return refused("This is not the address of a known node.");
      } catch (reason) {
        if (reason instanceof CallRefusal) return silent(reason.message);
        throw reason;
      }
    });
    return runner.withAllowance((allowance) =>
      Promise.all(
        batches.map(async (batch) => {
          const failure = await check(batch.target);
          return failure
            ? { failure }
            : runner.run(this.routeTo(batch.target), batch, { allowance });
        }),
      ),
    );
  }

  /** Lets these addresses get the password for the rest of the session. Beyond the limit, the oldest are forgotten. */
  approve(addresses: readonly string[]): null {
    const { approved } = this.session;
    for (const address of addresses) approved.add(address);
    for (const oldest of approved)
      if (approved.size > dashboardApprovalsMax) approved.delete(oldest);
    return null;
  }

  private refusalOf(address: string): Failure | undefined {
    if (address === this.ownAddress || this.session.approved.has(address)) return undefined;
    const reason = reasonForDistrust(this.modules, this.session, address);
    if (reason === undefined) return undefined;
    const text = `${reason} Your password is not sent there until you approve the node in the overview.`;
    return { code: "denied", text, needsApproval: true };
  }

  private routeTo(address: string): Route {
    const { session, source } = this;
    return { session, source, target: address === this.ownAddress ? ownNode : address };
  }
}
