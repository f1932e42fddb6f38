/** Returns true for 40 characters of 0-9 and a-z, the rule of Redis's verifyClusterNodeId. */
export function isNodeId(text: string): boolean {
  return /^[0-9a-z]{40}$/.test(text);
}
