import { DescentRule } from "./descent-rule.ts";
import { checkNewestData } from "./newest-data-rule.ts";
import { ReplacedDataRule } from "./replaced-data-rule.ts";
import { VolumeLog } from "./volume-log.ts";

/** Checks the rules for restores, recoveries and failovers. They hold with and without a partner. */
export class ReplacementRules {
  #simulation;
  #log;
  #descent;

  constructor(simulation, moves) {
    this.#simulation = simulation;
    this.#log = new VolumeLog(simulation, moves);
    this.#descent = new DescentRule(simulation, moves);
    this.replacedData = new ReplacedDataRule(simulation, moves, this.#log);
  }

  /** Call it after every round. */
  check() {
    const { seeds, removed } = this.#log.update();
    for (const seed of seeds) checkNewestData(seed, this.#simulation.environment.jobs.stores.snapshots);
    this.replacedData.check(removed);
    this.#descent.check(seeds);
  }
}
