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
   * Plays episodes. In each, a disaster hits a site, the other site may react, the first one comes back, and a person acts
   * there. The first episodes of `PAIRS` seeds in a row have each disaster after each prelude, and later ones are random.
   * Moves that are not possible are left out, and some follow so quickly that they interrupt the operator.
   */
  async explore(seed, episodes) {
    const random = seededRandom(seed);
    const pick = (choices) => choices[random.below(choices.length)];
    const play = (move, site) =>
      this.play(move, [site, random.below(2)], random.below(6) === 0 ? 1 + random.below(12) : undefined);
    const findPrimary = () => SITES.find((name) => this.moves.primaryOf(name)) ?? pick(SITES);
    for (let episode = 0; episode < episodes; episode++) {
      const choose = (choices) => (episode === 0 ? choices[seed % choices.length] : pick(choices));
      await play(choose(PRELUDES), otherSite(findPrimary()));
      const site = episode > 0 && random.below(3) === 0 ? pick(SITES) : findPrimary();
      this.moves.write(site);
      const { disaster, variant = random.below(2), reaction, comeback } = choose(DISASTERS);
      await this.play(disaster, [site, variant]);
      await this.play(episode === 0 ? reaction : pick(REACTIONS), [otherSite(site), random.below(2)]);
      await play(comeback, site);
      for (const acts = [...ACTS]; acts.length > 0;) await play(acts.splice(random.below(acts.length), 1)[0], site);
      await play(pick(AFTERMATHS), pick(SITES));
    }
  }
}

const PRELUDES = ["write", "switchOver", "toggleLink", "forgetMembers"];
/** Each disaster, with the other site's usual reaction, and the move that ends it. A standby's `write` does nothing. */
const DISASTERS = [
  { disaster: "restoreVolumes", variant: 0, reaction: "write", comeback: "adopt" },
  { disaster: "restoreVolumes", variant: 1, reaction: "write", comeback: "adopt" },
  { disaster: "deleteSite", reaction: "followAdvice", comeback: "applyManifest" },
  { disaster: "loseSite", reaction: "write", comeback: "applyManifest" },
  { disaster: "loseDisk", reaction: "followAdvice", comeback: "write" },
  { disaster: "toggleFence", reaction: "followAdvice", comeback: "toggleFence" },
  { disaster: "toggleLink", reaction: "followAdvice", comeback: "toggleLink" },
];
export const PAIRS = PRELUDES.length * DISASTERS.length;
const REACTIONS = ["followAdvice", "followAdvice", "recover", "write"];
/** A person tries all of these, in any order. */
const ACTS = ["followAdvice", "adopt", "recover", "restoreInPlace"];
const AFTERMATHS = ["followAdvice", "withdraw", "toggleLink", "silencePod", "endSilence", "loseDisk"];
