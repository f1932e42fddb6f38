/**
 * Recognizes the secrets that `atoll secret` prints, so that a secret entered in the wrong place is not displayed or
 * stored.
 */

/** Starts each secret that Atoll makes. It shows where one begins, and that it must have all its digits. */
export const secretPrefix = "atoll1-";

/** Also one that is cut off. A shorter match could be a name, such as that of a machine. */
const secretForm = new RegExp(`${secretPrefix}(?:(?!${secretPrefix})[0-9a-f]){32,}`, "gi");

export function hideSecrets(text: string): string {
  return text.replace(secretForm, "(redacted)");
}

export function containsSecret(text: string): boolean {
  return hideSecrets(text) !== text;
}
