import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseBaseImage, pinBaseImage } from "./pinned-base.ts";
import { repositoryRoot } from "../repository-root.ts";

/** `npm run verify -- pin-base`: writes the base image's current digest into the Dockerfile. Needs skopeo and the registry. */
const file = process.argv[2] ?? join(repositoryRoot, "Dockerfile");
const pinned = pinBaseImage(readFileSync(file, "utf8"), (image) =>
  execFileSync("skopeo", ["inspect", "--raw", `docker://${image}`]),
);
writeFileSync(file, pinned);
console.log(parseBaseImage(pinned));
