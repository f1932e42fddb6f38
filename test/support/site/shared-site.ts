/** Lets consecutive tests of a file use one site, because founding a site costs seconds of processor time. */
import { afterAll } from "bun:test";

/** A `TestSite`, or something that owns one. */
interface Shareable extends AsyncDisposable {
  found(): Promise<void>;
  /** Prepares the site for another test. */
  reset(): Promise<void>;
}

/**
 * Returns a wrapper for the bodies of tests. The first test that runs founds the site, so each test also runs alone. The
 * site is removed after the last of them, and after a failure. All but the last must leave a site that becomes healthy.
 *
 * A box that fails repeatedly waits twice as long each time to get its primary back, so keep groups with faults small.
 */
export function sharedSite<Site extends Shareable>(create: () => Promise<Site>) {
  let idle: Site | undefined;
  let lastBody: unknown;
  afterAll(() => idle?.[Symbol.asyncDispose]());

  return (body: (site: Site) => Promise<void>) => {
    lastBody = body;
    return async (): Promise<void> => {
      const used = idle;
      idle = undefined;
      const site = used ?? (await create());
      try {
        await (used === undefined ? site.found() : site.reset());
        await body(site);
        if (body !== lastBody) idle = site;
      } finally {
        if (idle !== site) await site[Symbol.asyncDispose]();
      }
    };
  };
}
