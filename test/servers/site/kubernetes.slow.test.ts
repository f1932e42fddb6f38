/** The manifest for Kubernetes: before a real API server, and with network namespaces as its pods. No kubelet runs here. */
import { expect, test } from "bun:test";
import { generateKeyPairSync } from "node:crypto";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { missingNetwork } from "../../support/faults/network.ts";
import { orSoak } from "../../support/run/effort.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { unless } from "../../support/run/needs.ts";
import { freePort } from "../../support/run/ports.ts";
import { pace } from "../../support/run/time.ts";
import { apiServerProgram, etcdProgram } from "../../support/servers/later-servers.ts";
import { until } from "../../support/servers/server.ts";
import { describe, ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { ConfirmedWrites } from "../../support/workloads/confirmed-writes.ts";

const text = readFileSync(join(import.meta.dir, "../../../build/kubernetes/atoll.yaml"), "utf8");
const documents = text.split(/^---\n/m);
const objects = documents.map((each) => Bun.YAML.parse(each));
const set = objects.find(({ kind }) => kind === "StatefulSet");
const [container] = set.spec.template.spec.containers;
const nameOf = (index: number) => `${set.metadata.name}-${index}.${set.spec.serviceName}`;

const isInstalled = [apiServerProgram, etcdProgram].every((path) => existsSync(path));
const testWithApi = unless(
  isInstalled ? undefined : "no kube-apiserver here; .ci/later-servers installs it",
  test,
);

testWithApi(
  "an API server accepts the manifest, and its pods as restricted ones",
  async () => {
    await using stack = new AsyncDisposableStack();
    const cwd = stack.adopt(mkdtempSync(join(tmpdir(), "atoll-api-")), (it) =>
      rmSync(it, { recursive: true }),
    );
    const start = (...command: string[]) =>
      stack.adopt(
        Bun.spawn(command, { cwd, stdout: "ignore", stderr: "ignore" }),
        async (child) => {
          child.kill("SIGKILL");
          await child.exited;
        },
      );
    const store = `http://127.0.0.1:${freePort()}`;
    const peer = `http://127.0.0.1:${freePort()}`;
    const port = freePort();
    const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    writeFileSync(join(cwd, "key"), privateKey.export({ type: "sec1", format: "pem" }));
    writeFileSync(join(cwd, "tokens"), "token,admin,admin,system:masters\n");
    start(
      etcdProgram,
      `--listen-client-urls=${store}`,
      `--advertise-client-urls=${store}`,
      `--listen-peer-urls=${peer}`,
    );
    const flags = `etcd-servers=${store} bind-address=127.0.0.1 secure-port=${port} cert-dir=. token-auth-file=tokens
    advertise-address=192.0.2.1 endpoint-reconciler-type=none service-cluster-ip-range=10.96.0.0/24
    service-account-issuer=test service-account-key-file=key service-account-signing-key-file=key`;
    start(apiServerProgram, ...flags.split(/\s+/).map((flag) => `--${flag}`));
    const call = (path: string, body?: string) =>
      fetch(`https://127.0.0.1:${port}${path}`, {
        ...(body && { method: "POST", body }),
        headers: { authorization: "Bearer token", "content-type": "application/yaml" },
        tls: { rejectUnauthorized: false },
      });
    await until(
      () =>
        call("/readyz").then(
          ({ ok }) => ok,
          () => false,
        ),
      90_000,
    );
    const create = async (source: string | object) => {
      const body = typeof source === "string" ? source : JSON.stringify(source);
      const { apiVersion, kind } = Bun.YAML.parse(body);
      const group = apiVersion === "v1" ? "/api/v1" : `/apis/${apiVersion}`;
      const scope = kind === "Namespace" ? "" : "/namespaces/edge";
      const response = await call(
        `${group}${scope}/${kind.toLowerCase()}s?fieldValidation=Strict`,
        body,
      );
      return response.ok ? response.headers.get("warning") : (await response.json()).message;
    };
    const of = (kind: string, name: string, { metadata = {}, ...rest } = {}) =>
      create({ apiVersion: "v1", kind, metadata: { ...metadata, name }, ...rest });
    const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
    expect(await of("Namespace", "edge", { metadata: { labels } })).toBeNull();
    expect(await of("ServiceAccount", "default")).toBeNull();
    for (const each of documents) expect(await create(each)).toBeNull();
    // What the controller of a StatefulSet would create.
    const {
      template,
      volumeClaimTemplates: [claim],
    } = structuredClone(set.spec);
    const { spec } = template;
    spec.volumes.push({
      name: claim.metadata.name,
      persistentVolumeClaim: { claimName: "data-0" },
    });
    expect(await of("PersistentVolumeClaim", "data-0", claim)).toBeNull();
    expect(await of("Pod", "atoll-0", template)).toBeNull();
    delete spec.securityContext.runAsNonRoot;
    expect(await of("Pod", "atoll-1", template)).toContain("violates PodSecurity");
  },
  120_000,
);

/** Returns the status of a probe of the manifest; 0 if nothing answers. */
function probe({ host }, { httpGet: { path, port } }): Promise<number> {
  const { containerPort } = container.ports.find(({ name }) => name === port);
  const signal = AbortSignal.timeout(5000);
  const asked = fetch(`http://${host}:${containerPort}${path}`, { signal, keepalive: false });
  return asked.then(
    ({ status }) => status,
    () => 0,
  );
}

// The manifest has one shard. `readiness.test.ts` has the rules for several.
unless(missingNetwork(), test.each(orSoak([1], [1, 3])))(
  "a rolling update that follows the probes loses no write, with %d shards",
  async (shards) => {
    await using site = await TestSite.create({ nameOf });
    const { boxes } = site;
    const own = ["--secret-file=site.key", `--shards=${shards}`, `--node-timeout=${scaled(2000)}`];
    for (const box of boxes) box.args = [...container.args.slice(1), ...own];
    const isLive = async (box) => (await probe(box, container.livenessProbe)) === 200;
    const isReady = async (box) => (await probe(box, container.readinessProbe)) === 200;
    const untilReady = (box) =>
      until(
        () => isReady(box),
        90_000,
        () => site.history,
      );

    boxes[0].start();
    await until(() => isLive(boxes[0]), 30_000);
    expect(await probe(boxes[0], container.readinessProbe)).toBe(503);
    for (const box of boxes.slice(1)) box.start();
    for (const box of boxes) await untilReady(box);

    await site.untilServed();
    const writes = new ConfirmedWrites(site, 0);
    try {
      await writes.fill(20_000);
      for (const [at, box] of boxes.toReversed().entries()) {
        process.kill(box.pid, "SIGTERM");
        await until(() => !box.isRunning, 60_000);
        // A new pod has another address. One has lost its volume, too.
        site.move(new Map([[box, boxes.length + at]]));
        if (at === 1) box.emptyDisk();
        box.start();
        await untilReady(box);
        const states = await site.poll();
        // The keeper may be giving the box a primary, so the old primary need not have its slots any more.
        const isElsewhere = (id) => states.some((each) => each.id === id && each.node.box !== box);
        const copies = states.filter(
          ({ slots, isSynchronized, primaryId }) =>
            slots.length > 0 || (isSynchronized && isElsewhere(primaryId)),
        );
        expect(
          copies.filter(({ node }) => node.box === box),
          describe(states),
        ).toHaveLength(shards === 1 ? 1 : 2);
      }
    } finally {
      await writes.stop();
    }
    await site.untilHealthy();
    await writes.expectKept("after the update");

    // The failure of one pod takes no other out of the Service.
    const { periodSeconds, failureThreshold } = container.readinessProbe;
    const { box: failed } = ownersOf(await site.poll())[0].node;
    await failed.losePower();
    const answers = new Map(site.running.map((box) => [box, ""]));
    for (let count = 0; count < 2 * failureThreshold; count++, await pace(periodSeconds * 1000))
      for (const [box, before] of answers)
        answers.set(box, before + ((await isReady(box)) ? "+" : "-"));
    for (const each of answers.values()) expect(each).not.toContain("-".repeat(failureThreshold));
    await site.untilServed();
  },
  SITE_TIMEOUT_MS,
);

unless(missingNetwork(), test)(
  "two pods that swap addresses keep their places, although the names still lead to the old ones",
  async () => {
    await using site = await TestSite.create({ nameOf, args: ["--shards", "1"] });
    const { boxes } = site;
    const asPod = ["unshare", "--uts", "sh", "-c", 'hostname "$0" && exec "$@"'];
    for (const box of boxes) box.wrapper = [...asPod, box.name.split(".")[0]];
    await site.found();
    const stale = boxes.map(({ host, name }) => `${host} ${name}\n`).join("");
    const moved = boxes.slice(1);
    for (const box of moved) await box.must("down");
    moved[0].emptyDisk();
    site.move(
      new Map([
        [boxes[1], 2],
        [boxes[2], 1],
      ]),
    );
    for (const index of boxes.keys()) writeFileSync(site.hostsFile(index), stale);
    for (const box of moved) box.start();
    await until(
      () => moved[0].nodes.length > 0,
      60_000,
      () => site.history,
    );
    site.writeHosts();
    await site.untilHealthy();
    expect(await boxes[0].must("status", "--strict")).not.toContain("a different box");
  },
  SITE_TIMEOUT_MS,
);
