/**
 * A list of callbacks that higher-level components have registered for an event of a lower-level component. They are
 * called in order of registration.
 */
export class Observers<Value = void> {
  private observers: ((value: Value) => void)[] = [];

  add(observer: (value: Value) => void): void {
    this.observers.push(observer);
  }

  remove(observer: (value: Value) => void): void {
    this.observers = this.observers.filter((it) => it !== observer);
  }

  notify(value: Value): void {
    const { observers } = this;
    for (let at = 0; at < observers.length; at++) observers[at]!(value);
  }
}
