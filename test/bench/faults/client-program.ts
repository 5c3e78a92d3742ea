import { addRecord, emptyHistory, hasPassed, type History, type HistoryRecord } from "./history.ts";
import { RecordingProgram } from "./recording-program.ts";
import { HOLDERS } from "./workload.ts";

/** The running clients of one kind, with the history that they have printed so far. */
export class ClientProgram extends RecordingProgram<HistoryRecord> {
  readonly history: History;
  readonly #name: string;

  constructor(name: string, command: readonly string[]) {
    const history = emptyHistory(HOLDERS);
    super(command, (record) => addRecord(history, record));
    this.history = history;
    this.#name = name;
  }

  /** Waits until the clients have passed a point in time, as `hasPassed` defines it. */
  pass(timeMs: number): Promise<void> {
    const description = `the calls of the ${this.#name} clients end, and their watches catch up`;
    return this.until(description, () => hasPassed(this.history, timeMs));
  }
}
