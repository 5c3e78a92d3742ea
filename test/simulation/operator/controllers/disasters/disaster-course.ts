import { seededRandom } from "../../../../../server/base/prng.ts";
import { Simulation } from "../simulation.ts";
import { addStandby, createFirstSite } from "../two-sites.ts";
import { DisasterMoves, otherSite, SITES } from "./disaster-moves.ts";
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

  /**
   * Plays random episodes. In each, a disaster hits a site, the other site may react, the first one comes back, and a
   * person acts there. The first episodes of `PAIRS` seeds in a row have each disaster after each prelude. Moves that are not possible are left out, and some follow so quickly that they interrupt the operator.
   */
  async explore(seed, episodes) {
    const random = seededRandom(seed);
    const pick = (choices) => choices[random.below(choices.length)];
    const play = (move, site) =>
      this.play(move, [site, random.below(2)], random.below(6) === 0 ? 1 + random.below(12) : undefined);
    for (let episode = 0; episode < episodes; episode++) {
      const primary = SITES.find((name) => this.moves.primaryOf(name)) ?? pick(SITES);
      const choose = (choices) => (episode === 0 ? choices[seed % choices.length] : pick(choices));
      await play(choose(PRELUDES), otherSite(primary));
      const site =
        episode > 0 && random.below(3) === 0
          ? pick(SITES)
          : (SITES.find((name) => this.moves.primaryOf(name)) ?? primary);
      await this.moves.write(site);
      const [disaster, comeback, variant] = choose(DISASTERS);
      await this.play(disaster, [site, variant ?? random.below(2)]);
      await play(pick(REACTIONS), otherSite(site));
      await play(comeback, site);
      for (const move of [pick(ACTS), pick(ACTS)]) await play(move, site);
      await play(pick(AFTERMATHS), pick(SITES));
    }
  }
}

const PRELUDES = ["write", "switchOver", "toggleLink", "forgetMembers"];
/** Each disaster, with the move that ends it. */
const DISASTERS = [
  ["restoreVolumes", "write", 0],
  ["restoreVolumes", "write", 1],
  ["deleteSite", "applyManifest"],
  ["loseSite", "applyManifest"],
  ["loseDisk", "write"],
  ["toggleFence", "toggleFence"],
  ["toggleLink", "toggleLink"],
];
export const PAIRS = PRELUDES.length * DISASTERS.length;
const REACTIONS = ["followAdvice", "followAdvice", "recover", "write"];
const ACTS = ["followAdvice", "adopt", "adopt", "recover", "restoreInPlace"];
const AFTERMATHS = ["followAdvice", "withdraw", "toggleLink", "silencePod", "silencePod", "endSilence", "loseDisk"];
