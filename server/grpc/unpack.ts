import { promisify } from "node:util";
import { gunzip } from "node:zlib";
import { plainBytes } from "../base/bytes.ts";

/**
 * Messages that are unpacked at a time, whoever sent them. Each may become a thousand times as large as what came over the
 * wire, and the threads that unpack are those that write the log.
 */
const MAX_AT_ONCE = 2;

const unzip = promisify(gunzip);
const waiting = new Set<() => void>();
let running = 0;

/** What a message holds that was packed with gzip; undefined: it was given up before its turn, and is not kept until then. */
export async function unpack(
  message: Uint8Array,
  maxBytes: number,
  givenUp: AbortSignal,
): Promise<Uint8Array | undefined> {
  if (givenUp.aborted) return undefined;
  if (running < MAX_AT_ONCE) running++;
  else if (!(await getsTurn(givenUp))) return undefined;
  try {
    return plainBytes(await unzip(message, { maxOutputLength: maxBytes }));
  } finally {
    // The place goes to the next one.
    const [next] = waiting;
    if (next) next();
    else running--;
  }
}

function getsTurn(givenUp: AbortSignal): Promise<boolean> {
  return new Promise((resolve) => {
    const leave = (): void => {
      waiting.delete(leave);
      givenUp.removeEventListener("abort", leave);
      resolve(!givenUp.aborted);
    };
    waiting.add(leave);
    givenUp.addEventListener("abort", leave);
  });
}
