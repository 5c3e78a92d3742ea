import { seededRandom } from "#/server/lib/base/prng.ts";
import { Simulation } from "../simulation.ts";
import { addStandby, createFirstSite } from "../two-sites.ts";
import { GRACE_ROUNDS } from "./broken-rule.ts";
import { otherSite, SITES } from "./disaster-moves.ts";
import { DisasterRules } from "./disaster-rules.ts";
import { ReplacementMoves } from "./replacement-moves.ts";
import { ReplacementRules } from "./replacement-rules.ts";

/** Enough rounds for an adoption or a failover to end, and for the rules to judge the status. */
const SETTLING_ROUNDS = 160;

/** A primary x and its standby y, with a copy of x's volumes from before y joined and one from afterwards. */
export class DisasterCourse {
  played = [];

  static async start(replicas = 2) {
    const spec = { replicas, deletionPolicy: "Retain" };
    const course = new DisasterCourse();
    const simulation = await Simulation.start();
    await createFirstSite(simulation, spec);
    const moves = new ReplacementMoves(simulation, spec);
    moves.write("x");
    moves.copyVolumes("x");
    await addStandby(simulation, spec);
    for (const site of SITES) moves.copyVolumes(site);
    moves.write("x");
    simulation.hasDisasters = true;
    const [rules, replacementRules] = [DisasterRules, ReplacementRules].map((Rules) => new Rules(simulation, moves));
    return Object.assign(course, { simulation, moves, rules, replacementRules });
  }

  /** Plays a move if it is possible, and checks the rules in each of the rounds that follow, or until `isDone`. */
  async play(move, args = [], rounds = SETTLING_ROUNDS, isDone = () => false) {
    if ((await this.moves[move](...args)) === false) return false;
    this.#record(`${move}(${args.join()})`, rounds);
    try {
      let quietRounds = 0;
      for (let round = 0; round < rounds && quietRounds <= QUIET_ROUNDS && !isDone(); round++) {
        const { length } = this.simulation.trace;
        await this.simulation.runRound();
        // A schedule reports its archive's lag for ever.
        const isQuiet = this.simulation.trace.slice(length).every((line) => line.includes("EtcdBackupSchedule"));
        quietRounds = isQuiet ? quietRounds + 1 : 0;
        this.rules?.check();
        this.replacementRules.check();
      }
      if (quietRounds > QUIET_ROUNDS) this.rules?.checkAtRest();
    } catch (error) {
      error.message += `\nafter ${this.played.join(", ")}`;
      throw error;
    }
    return true;
  }

  #record(move, rounds) {
    const [, lastMove, lastRounds] = /^(.*) and (\d+) rounds$/.exec(this.played.at(-1)) ?? [];
    const isRepeated = move === "wait()" && lastMove === move;
    if (isRepeated) this.played.pop();
    this.played.push(`${move} and ${rounds + (isRepeated ? Number(lastRounds) : 0)} rounds`);
    this.simulation.trace.push(`## ${this.played.at(-1)}`);
  }

  /**
   * Plays episodes. In each, a disaster hits a site, the other site may react and suffer a setback, the first one comes back,
   * and a person acts there. The sites then lose sight of each other, while the refused requests are still in the spec.
   * The first episodes of `PAIRS` seeds in a row have each disaster after each prelude, and later ones are random. Moves that
   * are not possible are left out, and some follow so quickly that they interrupt the operator.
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
      const other = otherSite(site);
      this.moves.write(site);
      const { disaster, variant = random.below(2), reaction, comeback } = choose(DISASTERS);
      await this.play(disaster, [site, variant]);
      await this.play("swapPods", [other]);
      if (episode > 0) await this.play(...pick(SETBACKS)(other, random.below(2)), 1);
      await this.#react(episode === 0 ? reaction : pick(REACTIONS), other, random);
      await this.play("repairStores");
      await play("startPods", other);
      await play(comeback, site);
      // The advice for a replaced site is to delete its volumes, so it often comes only after the outage.
      const acts = random.below(3) === 0 ? [...ACTS, "followAdvice"] : [...ACTS];
      while (acts.length > 0) await play(acts.splice(random.below(acts.length), 1)[0], site);
      const victim = random.below(4) === 0 ? site : other;
      for (const move of pick(OUTAGES)) await this.play(move, [victim]);
      await play("followAdvice", site);
      await play(pick(AFTERMATHS), pick(SITES));
    }
  }

  /** One reaction in three that makes the site a primary is followed by the loss of its first member's disk. */
  async #react(reaction, site, random) {
    const args = [site, random.below(2)];
    if (this.moves.primaryOf(site) || random.below(3) > 0) return this.play(reaction, args);
    let roundsLeft = random.below(8);
    await this.play(reaction, args, undefined, () => this.moves.primaryOf(site) && roundsLeft-- === 0);
    if (!(await this.play("loseOnlyVoter", [site]))) return this.play("write", [site]);
    for (let attempt = 0; attempt < 2 && !this.moves.primaryOf(site); attempt++)
      await this.play("followAdvice", [site]);
    return true;
  }
}

/** Longer than the rule about successors needs to see one, and then to count a site as stopped. */
const QUIET_ROUNDS = 2 * GRACE_ROUNDS + 2;
const PRELUDES = ["write", "switchOver", "toggleLink", "forgetMembers", "stopPod"];
/** Each disaster, with the other site's usual reaction, and the move that ends it. A standby's `write` does nothing. */
const DISASTERS = [
  { disaster: "restoreVolumes", variant: 0, reaction: "write", comeback: "adopt" },
  { disaster: "restoreVolumes", variant: 1, reaction: "write", comeback: "adopt" },
  { disaster: "deleteSite", reaction: "followAdvice", comeback: "applyManifest" },
  { disaster: "loseSite", reaction: "write", comeback: "applyManifest" },
  { disaster: "loseSite", reaction: "followAdvice", comeback: "applyManifest" },
  { disaster: "loseDisk", reaction: "followAdvice", comeback: "write" },
  { disaster: "toggleFence", reaction: "followAdvice", comeback: "toggleFence" },
  { disaster: "toggleLink", reaction: "followAdvice", comeback: "toggleLink" },
  { disaster: "stopPods", reaction: "followAdvice", comeback: "startPods" },
];
export const PAIRS = PRELUDES.length * DISASTERS.length;
const REACTIONS = ["followAdvice", "followAdvice", "recover", "write"];
const SETBACKS = [
  () => ["wait", []],
  (site, ordinal) => ["breakVolume", [site, ordinal]],
  (_, variant) => ["breakStore", ["s", variant === 0 ? "Down" : "Full"]],
];
/** A person tries all of these, in any order. */
const ACTS = ["adopt", "recover", "restoreInPlace"];
/** The moves that begin and end an outage. */
const OUTAGES = [
  ["toggleLink", "toggleLink"],
  ["stopPods", "startPods"],
];
const AFTERMATHS = ["followAdvice", "withdraw", "toggleLink", "silencePod", "endSilence", "loseDisk"];
