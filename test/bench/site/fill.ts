/** Fills a site with keys, for the benchmarks in this folder. */
import { hashSlot } from "../../support/clients/hash-slot.ts";
import { ownersOf, type TestSite } from "../../support/site/site.ts";
import { connect } from "../../support/workloads/confirmed-writes.ts";

const BATCH = 3000;

export async function fillKeys(site: TestSite, keyCount: number, value: string): Promise<void> {
  const owners = ownersOf(await site.poll());
  const clients = await Promise.all(owners.map(({ node }) => connect(node)));
  for (let first = 0; first < keyCount; first += BATCH) {
    const keys = Array.from({ length: BATCH }, (_, index) => `data:${first + index}`);
    const byOwner = Map.groupBy(keys, (key) => {
      const slot = hashSlot(key);
      return owners.findIndex(({ slots }) =>
        slots.some((each) => each.first <= slot && slot <= each.last),
      );
    });
    const send = async ([owner, own]: [number, string[]]): Promise<void> => {
      const replies = await clients[owner]!.pipeline(own.map((key) => ["SET", key, value]));
      const refusal = replies.find((reply) => reply !== "OK");
      if (refusal !== undefined) throw new Error(`the site is not filled: ${refusal}`);
    };
    await Promise.all([...byOwner].map(send));
  }
  for (const client of clients) {
    await client.must("WAIT", 1, 0);
    client.close();
  }
}
