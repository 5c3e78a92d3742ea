import { readFileSync } from "node:fs";
import { join } from "node:path";

/** An S3 server in a pod, and the store that points to it. The helper image creates the bucket. The node has both images. */
export function s3Server({ image, helper }: { readonly image: string; readonly helper: string }): string {
  return readFileSync(join(import.meta.dirname, "s3-server.yaml"), "utf8")
    .replaceAll("HELPER-IMAGE", helper)
    .replaceAll("S3-IMAGE", image);
}
