/** The functions that higher parts have registered for an event of a lower one. They run in that order. */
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
