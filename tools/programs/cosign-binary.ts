import { cosignRelease } from "../downloads/released-file.ts";
import { goBinary, type GoModule } from "./go-binaries.ts";
import { PINS } from "../pins.ts";

/** The version of cosign that the tests use. The release workflow must install the same one. */
export const COSIGN_VERSION: string = PINS.cosign.version;

const COSIGN: GoModule = {
  name: "cosign",
  require: [`github.com/sigstore/cosign/v3@v${COSIGN_VERSION}`],
  releaseLayout: cosignRelease(`v${COSIGN_VERSION}`),
  conda: [`cosign=${COSIGN_VERSION}`],
  builds: [{ name: "cosign", path: "github.com/sigstore/cosign/v3/cmd/cosign" }],
};

/** Fetches cosign unless it is in the cache, and returns its path. */
export function cosignBinary(): string {
  return goBinary([COSIGN], "cosign");
}
