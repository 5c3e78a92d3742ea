// The worker thread of `password-hasher`: runs one bcrypt job per message and posts the result back.
import { parentPort } from "node:worker_threads";
import { compareSync, genSaltSync, hashSync } from "bcryptjs";
import { must } from "../../lib/base/assert.ts";
import type { HashingJob, HashingResult } from "./password-hasher.ts";

const port = must(parentPort ?? undefined, "this file is run as a worker");

port.on("message", (job: HashingJob) => {
  port.postMessage(run(job));
});

function run(job: HashingJob): HashingResult {
  if (job.kind === "compare") return { isSame: matchesHash(job.password, job.hash) };
  // etcd writes the `$2a$` prefix. The library's newer format differs only in this letter.
  const salt = genSaltSync(job.cost).replace(/^\$2[by]\$/, "$2a$");
  return { hash: hashSync(job.password, salt) };
}

/**
 * Returns false if the hash is malformed. The stored hash can be any string, because a client that changes a password
 * may supply the hash itself.
 */
function matchesHash(password: string, hash: string): boolean {
  try {
    return compareSync(password, hash);
  } catch {
    return false;
  }
}
