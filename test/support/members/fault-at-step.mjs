import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

/**
 * A preload that counts the calls with which a process changes or syncs files. Before call number `step` of its URL's
 * query, it kills the process, or fills the disk with the file `filler`. With `while`, it counts only the calls during
 * which that path exists.
 */
const query = new URL(import.meta.url).searchParams;
let remaining = Number(query.get("step"));
const condition = query.get("while");

function strike() {
  fs.writeSync(2, "the fault has struck\n");
  const filler = query.get("filler");
  if (!filler) process.kill(process.pid, "SIGKILL");
  const file = fs.openSync(filler, "a");
  try {
    for (const chunk = new Uint8Array(1024 * 1024); ;) fs.writeSync(file, chunk);
  } catch (error) {
    if (error.code !== "ENOSPC") throw error;
  }
}

for (const name of ["writev", "ftruncate", "fdatasync", "fsync", "mkdir", "rename", "rm"]) {
  const original = fs[name];
  fs[name] = (...args) => {
    if ((!condition || fs.existsSync(condition)) && remaining-- === 0) strike();
    return original(...args);
  };
}
syncBuiltinESMExports();
