import { globMatch } from "../../../src/base/text/glob.ts";
import { Configuration } from "../../../src/config/configuration.ts";
import { type ConfigEnvironment, failure, success } from "../../../src/config/directive.ts";
import { type LoadFailure, loadFailureText, setFailureText } from "../../../src/config/errors.ts";

/** A file system for tests: a few texts under "/etc", and the directories "/", "/data" and "/etc". */
export function fakeEnvironment(files: Readonly<Record<string, string>> = {}): ConfigEnvironment {
  const missing = "No such file or directory";
  let directory = "/data";
  const absolute = (path: string) => (path.startsWith("/") ? path : `${directory}/${path}`);
  return {
    readFile: (path) => {
      const text = files[absolute(path)];
      return text === undefined ? failure(missing) : success(text);
    },
    expandPattern: (pattern) =>
      Object.keys(files)
        .filter((path) => globMatch(absolute(pattern), path))
        .sort(),
    changeDirectory: (path) => {
      if (!["/", "/data", "/etc"].includes(absolute(path))) return failure(missing);
      directory = absolute(path);
      return success(directory);
    },
    logFileFault: (path) => (path.startsWith("/nonexistent/") ? missing : undefined),
    isCommand: (name) => ["get", "set", "flushall"].includes(name),
    userFault: (words) =>
      words.includes("bad") ? { argument: "user", reason: "Syntax error" } : undefined,
  };
}

export function newConfiguration(files: Readonly<Record<string, string>> = {}): Configuration {
  return new Configuration({ directory: "/data" }, { environment: fakeEnvironment(files) });
}

/** Returns the text of a failure without what Atoll adds to that of Redis, and with the password that Redis shows. */
export function redisFailureText(failure: LoadFailure): ReturnType<typeof loadFailureText> {
  const plain = failure.code === "line" ? { ...failure, redacted: undefined } : failure;
  return loadFailureText({ ...plain, advice: [] });
}

export const prefix = (name: string) =>
  `ERR CONFIG SET failed (possibly related to argument '${name}') - `;

export function reply(result: ReturnType<ReturnType<typeof newConfiguration>["set"]>): string {
  return result.ok ? "OK" : setFailureText(result.error);
}
