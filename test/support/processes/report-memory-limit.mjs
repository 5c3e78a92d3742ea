// Makes a program see the cgroup v2 limit that the query of this module's URL gives, in MiB.
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

const query = new URL(import.meta.url).searchParams;
const [limit, softLimit] = [query.get("limit"), query.get("soft") ?? query.get("limit")].map((mib) => mib * 2 ** 20);
const files = { "/proc/self/cgroup": "0::/\n", "/sys/fs/cgroup/memory.max": `${limit}\n` };
const { readFileSync } = fs;
fs.readFileSync = (path, ...rest) => (Object.hasOwn(files, path) ? files[path] : readFileSync(path, ...rest));
syncBuiltinESMExports();
process.constrainedMemory = () => softLimit;
