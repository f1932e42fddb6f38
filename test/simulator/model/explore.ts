/** Visits every state of a model, in order of distance from the start, so that a fault comes with its shortest story. */

export interface Step<State> {
  /** What happens, such as "box 1 crashes". */
  readonly event: string;
  readonly state: State;
}

export interface Model<State> {
  readonly start: State;
  steps(state: State): Iterable<Step<State>>;
  /** Returns a text that is the same for two states only if they have the same future. */
  keyOf(state: State): string;
  isFaulty(state: State): boolean;
}

export interface Exploration {
  readonly stateCount: number;
  /** The events that lead to the first faulty state. Undefined if no reachable state is faulty. */
  readonly story: readonly string[] | undefined;
}

interface Path {
  readonly event: string;
  readonly before: Path | undefined;
}

/** `visit` sees each state once. A model with more than `statesMax` states is an error. */
export function explore<State>(
  model: Model<State>,
  statesMax: number,
  visit: (state: State) => void = () => undefined,
): Exploration {
  const seen = new Set([model.keyOf(model.start)]);
  let layer: { state: State; path?: Path }[] = [{ state: model.start }];
  while (layer.length > 0) {
    const nextLayer: typeof layer = [];
    for (const { state: from, path: before } of layer) {
      visit(from);
      for (const { event, state } of model.steps(from)) {
        const path = { event, before };
        if (model.isFaulty(state)) return { stateCount: seen.size, story: storyOf(path) };
        const key = model.keyOf(state);
        if (seen.has(key)) continue;
        if (seen.size === statesMax) throw new Error(`the model has over ${statesMax} states`);
        seen.add(key);
        nextLayer.push({ state, path });
      }
    }
    layer = nextLayer;
  }
  return { stateCount: seen.size, story: undefined };
}

function storyOf(path: Path | undefined): string[] {
  return path === undefined ? [] : [...storyOf(path.before), path.event];
}

/** Returns the state after these events, or undefined if one of them cannot happen in its turn. */
export function replay<State>(model: Model<State>, story: readonly string[]): State | undefined {
  let state: State | undefined = model.start;
  for (const event of story)
    state &&= [...model.steps(state)].find((step) => step.event === event)?.state;
  return state;
}
