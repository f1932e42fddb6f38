/** The rules of elections, which hold at all times. */
import { BrokenInvariant } from "../checks.ts";

export function must(isTrue: boolean, broken: string): void {
  if (!isTrue) throw new BrokenInvariant(broken);
}

/** Sees the votes on the network, so it does not depend on what a sentinel remembers. */
export class Elections {
  /** By group and epoch: for whom each sentinel has voted. */
  private readonly votes = new Map<string, Map<string, string>>();
  readonly leaders = new Map<string, string>();

  onVote(group: string, epoch: number, voter: string, leader: string, savedEpoch: number): void {
    const election = `epoch ${epoch} of ${group}`;
    const votes = this.votes.get(election) ?? new Map<string, string>();
    must(savedEpoch >= epoch, `a vote in ${election} has left before it was saved`);
    must((votes.get(voter) ?? leader) === leader, `a sentinel has voted twice in ${election}`);
    this.votes.set(election, votes.set(voter, leader));
  }

  onElected(group: string, epoch: number, leader: string, needed: number): void {
    const election = `epoch ${epoch} of ${group}`;
    must(!this.leaders.has(election), `two leaders in ${election}`);
    this.leaders.set(election, leader);
    const count = [...(this.votes.get(election)?.values() ?? [])].filter((id) => id === leader);
    must(count.length >= needed, `the leader in ${election} has too few votes`);
  }
}
