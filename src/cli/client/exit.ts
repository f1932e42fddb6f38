/** Thrown to exit `atoll cli` from anywhere in the call stack. `cli` catches it and returns its exit code. */
export class Exit extends Error {
  constructor(readonly code: number) {
    super(`exit with code ${code}`);
  }
}
