import { AsyncResource } from "node:async_hooks";

/**
 * Runs rough timers together, on a beat. Most of an idle member's CPU time goes into waking up with cold caches, so the
 * number of wake-ups counts more than the work in each.
 *
 * The beat equals Raft's default tick, and an exact timer of that period drives it. Only a process without such a timer
 * has a separate one.
 */
export const BEAT_MS = 100;

interface Entry {
  readonly dueMs: number;
  /** Schedules the callback in the async context of its timer, so that an error in it fails only that client. */
  readonly dispatch: () => void;
}

/** The waiting timers, by the number of the beat-long interval in which they are due. */
const slots = new Map<number, Set<Entry>>();
/** No slot precedes this one. */
let firstSlot = 0;
let drivers = 0;
let ownTimer: NodeJS.Timeout | undefined;

/** Runs a function on the first beat from a time of `performance.now` on. Returns a function that cancels it. */
export function onBeatFrom(dueMs: number, run: () => void): () => void {
  let isCancelled = false;
  const context = new AsyncResource("RoughTimer");
  const dispatch = (): void => void context.runInAsyncScope(() => setImmediate(() => isCancelled || run()));
  const entry = { dueMs, dispatch };
  const slot = Math.floor(dueMs / BEAT_MS);
  firstSlot = Math.min(slots.size > 0 ? firstSlot : Math.floor(performance.now() / BEAT_MS), slot);
  const entries = slots.get(slot) ?? new Set();
  slots.set(slot, entries.add(entry));
  updateOwnTimer();
  return () => {
    isCancelled = true;
    if (entries.delete(entry) && entries.size === 0) slots.delete(slot);
  };
}

/** Registers a timer that calls `beat`. Returns a function to call once when that timer stops. */
export function driveBeat(): () => void {
  drivers++;
  updateOwnTimer();
  return () => {
    drivers--;
    updateOwnTimer();
  };
}

/** Dispatches the timers that are due. They run later in this event-loop iteration. */
export function beat(): void {
  const nowMs = performance.now();
  const currentSlot = Math.floor(nowMs / BEAT_MS);
  for (let slot = firstSlot; slot <= currentSlot && slots.size > 0; slot++) {
    const entries = slots.get(slot);
    if (!entries) continue;
    for (const entry of entries) if (entry.dueMs <= nowMs && entries.delete(entry)) entry.dispatch();
    if (entries.size === 0) slots.delete(slot);
  }
  firstSlot = currentSlot;
  updateOwnTimer();
}

function updateOwnTimer(): void {
  if (drivers === 0 && slots.size > 0) ownTimer ??= setInterval(beat, BEAT_MS).unref();
  else {
    clearInterval(ownTimer);
    ownTimer = undefined;
  }
}
