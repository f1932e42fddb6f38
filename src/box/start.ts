/**
 * The entry point of `atoll up --join`. It checks the directory, secret, settings and ports, and then runs the box
 * (`box.ts`).
 */
import { resolve } from "node:path";
import { attempt, messageOf } from "../base/attempt.ts";
import { compileHotCode } from "../io/process/compiler-policy.ts";
import { sizeOf } from "../keeper/shape.ts";
import type { BoxRecord } from "../keeper/site.ts";
import { readSecrets, SecretWatcher } from "../secret/secret-file.ts";
import { probeDisk } from "../supervisor/directory.ts";
import { lockDirectory, lockedText } from "../supervisor/lock.ts";
import { fail, type UpModules } from "../supervisor/modules.ts";
import { NodeProcess } from "../supervisor/node.ts";
import { boxPortProblem } from "../supervisor/ports.ts";
import { NodeStop } from "../supervisor/stop.ts";
import { Box } from "./box.ts";
import { detach, withLateLog } from "./detach.ts";
import { endedText, isDamaged, keepDamaged, matchFolder, writeBoxFile } from "./folder.ts";
import { readTraces } from "./former.ts";
import { ensureSiteConfig } from "./node-config.ts";
import { listenProblem, placesOf } from "./nodes.ts";
import { BOX_PORT_DISTANCE, type BoxOptions } from "./options.ts";
import { nodePortsProblem } from "./port-clashes.ts";
import { serveProbes } from "./probes.ts";
import { earlierRefusal } from "./refusal.ts";
import { settingsProblem } from "./settings.ts";

/**
 * Returns the exit code: 0 after the user has stopped the box or it has left its site, 1 after an error. With
 * `--detach`, it is 0 only if the box runs.
 */
export async function startBox(given: BoxOptions, modules: UpModules): Promise<number> {
  const directory = resolve(given.directory);
  // Check the directory before locking it, so that a refused directory gets no lock file.
  const early = matchFolder(directory, given);
  if (typeof early === "string") return fail(modules, early);
  if (early?.hasEnded) return await endAgain(directory, given, early, modules);
  const secretFile = resolve(given.secretFile);
  const read = readSecrets(secretFile);
  if ("problem" in read) return fail(modules, read.problem);
  const hasDamage = isDamaged(directory);
  const options = { ...given, former: hasDamage ? readTraces(directory) : undefined };
  const isMember = (early ?? options.former) !== undefined;
  // A box that already belongs to a site skips the disk probe. It must start even with a full disk, because its nodes
  // may still be running or able to serve reads.
  const problem =
    settingsProblem(directory, options, early?.site) ??
    (isMember ? undefined : probeDisk(directory));
  if (problem !== undefined) return fail(modules, problem);

  const lock = lockDirectory(directory);
  if (!lock.held) return fail(modules, lockedText(options.directory, lock.holder, "box"));
  const record = prepare(directory, options);
  if (hasDamage && typeof record !== "string") {
    (modules.writeToFile ?? modules.write)(`${keepDamaged(directory)}\n`);
  }
  if (typeof record === "string" || options.detach) {
    lock.release();
    return typeof record === "string"
      ? fail(modules, record)
      : await detach(options.directory, modules);
  }
  compileHotCode((ms, action) => setTimeout(action, ms).unref());
  const secrets = new SecretWatcher(secretFile, read.secrets);
  const box = new Box({ options, directory, record, secrets }, withLateLog(directory, modules));
  const { bind, probePort } = options;
  const closeProbes =
    probePort === undefined ? undefined : serveProbes(bind, probePort, () => box.unreadiness);
  if (typeof closeProbes === "string") {
    lock.release();
    return fail(modules, closeProbes);
  }
  const outcome = await box.run().finally(lock.release).finally(closeProbes);
  return typeof outcome === "number" ? outcome : fail(modules, outcome.runAgain());
}

/**
 * Does the startup checks and writes that need the directory's lock, which the caller holds. Returns the stored record,
 * undefined for a new box, or an error text.
 */
function prepare(directory: string, options: BoxOptions): BoxRecord | string | undefined {
  const record = matchFolder(directory, options);
  if (typeof record === "string") return record;
  try {
    const problem = earlierRefusal(directory) ?? portsProblem(directory, options, record);
    if (problem !== undefined) return problem;
    // Only a new box creates site.conf here. An existing member's disk may be full, which must not stop the box, so it
    // creates the file when it starts a node.
    if ((record ?? options.former) === undefined) ensureSiteConfig(directory);
  } catch (error) {
    return `cannot write to ${directory}: ${messageOf(error)}`;
  }
  if (record !== undefined) attempt(() => writeBoxFile(directory, options, record));
  return record;
}

function portsProblem(
  directory: string,
  options: BoxOptions,
  record: BoxRecord | undefined,
): string | undefined {
  const { bind, port, shape, isWitness } = options;
  const boxes = Array.from({ length: Math.max(3, options.list.length) }, () => ({
    isWitness: false,
  }));
  const known = record ?? options.former;
  const count = known?.nodeCount || (isWitness ? 1 : sizeOf(shape, boxes).nodesPerHost);
  const isMember = known !== undefined;
  const idle = placesOf(directory, options, count).filter((place) => !NodeProcess.search(place));
  return (
    nodePortsProblem(options, count) ??
    listenProblem(idle, isMember, bind) ??
    boxPortProblem(bind ?? "0.0.0.0", port + BOX_PORT_DISTANCE, isMember)
  );
}

/**
 * Handles the start of a box that has already left its site. It stops any nodes that are still running, because the box
 * may have been killed before it could stop them.
 */
async function endAgain(
  directory: string,
  options: BoxOptions,
  record: BoxRecord,
  modules: UpModules,
): Promise<number> {
  const places = placesOf(directory, options, record.nodeCount);
  const running = places.flatMap((place) => NodeProcess.search(place) ?? []);
  const isStopped = await new NodeStop(running, modules.write).run();
  if (options.detach) return fail(modules, endedText(directory));
  modules.write(`${endedText(directory)}\n`);
  return isStopped ? 0 : 1;
}
