import { randomInt } from "node:crypto";
import type { Random } from "../base/prng.ts";

/** Random numbers from the operating system, so that different members do not start elections on the same tick. */
export const cryptoRandom: Random = { below: (bound) => randomInt(bound) };
