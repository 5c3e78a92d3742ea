import { seededRandom } from "../../../../../server/base/prng.ts";
import { Simulation } from "../simulation.ts";
import { addStandby, createFirstSite } from "../two-sites.ts";
import { DisasterMoves, SITES } from "./disaster-moves.ts";
import { DisasterRules, GRACE_ROUNDS } from "./disaster-rules.ts";

const SPEC = { replicas: 2, deletionPolicy: "Retain" };
/** Enough rounds for an adoption or a failover to end, and for the rules to judge the status. */
const SETTLING_ROUNDS = 80;

/** A primary x and its standby y, with a copy of x's volumes from before y joined and one from afterwards. */
export class DisasterCourse {
  played = [];

  static async start() {
    const course = new DisasterCourse();
    const simulation = await Simulation.start();
    await createFirstSite(simulation, SPEC);
    const moves = new DisasterMoves(simulation, SPEC);
    moves.write("x");
    moves.copyVolumes("x");
    await addStandby(simulation, SPEC);
    for (const site of SITES) moves.copyVolumes(site);
    moves.write("x");
    simulation.hasDisasters = true;
    return Object.assign(course, { simulation, moves, rules: new DisasterRules(simulation, moves) });
  }

  /** Plays a move if it is possible, and checks the rules in each of the rounds that follow. */
  async play(move, args = [], rounds = SETTLING_ROUNDS) {
    if ((await this.moves[move](...args)) === false) return false;
    this.played.push(`${move}(${args.join()}) and ${rounds} rounds`);
    this.simulation.trace.push(`## ${this.played.at(-1)}`);
    try {
      for (let round = 0, quietRounds = 0; round < rounds && quietRounds <= GRACE_ROUNDS; round++) {
        const { length } = this.simulation.trace;
        await this.simulation.runRound();
        quietRounds = this.simulation.trace.length === length ? quietRounds + 1 : 0;
        this.rules.check();
      }
    } catch (error) {
      error.message += `\nafter ${this.played.join(", ")}`;
      throw error;
    }
    return true;
  }

  /** Plays random moves. Some follow so quickly that they interrupt the operator. */
  async explore(seed, count) {
    const random = seededRandom(seed);
    const names = Object.entries(WEIGHTS).flatMap(([move, weight]) => Array.from({ length: weight }, () => move));
    while (this.played.length < count) {
      const rounds = random.below(4) === 0 ? 1 + random.below(12) : SETTLING_ROUNDS;
      await this.play(names[random.below(names.length)], [SITES[random.below(2)], random.below(2)], rounds);
    }
  }
}

const WEIGHTS = {
  followAdvice: 24,
  write: 2,
  toggleLink: 3,
  copyVolumes: 1,
  restoreVolumes: 2,
  loseSite: 1,
  deleteSite: 2,
  loseDisk: 3,
  silencePod: 1,
  endSilence: 4,
  toggleFence: 1,
  switchOver: 2,
  recover: 8,
  withdraw: 2,
  adopt: 8,
  restoreInPlace: 1,
};
