import { readFileSync } from "node:fs";
import { join } from "node:path";
import { S3Client } from "@aws-sdk/client-s3";

/**
 * Returns the manifests for an S3 server pod and a backup store that points to it. The helper image creates the bucket.
 * Both images must already be on the node.
 */
export function s3ServerManifests({ image, helper }: { readonly image: string; readonly helper: string }): string {
  return readFileSync(join(import.meta.dirname, "s3-server.yaml"), "utf8")
    .replaceAll("HELPER-IMAGE", helper)
    .replaceAll("S3-IMAGE", image);
}

/** Returns a client for the scenario's S3 server. The caller must destroy it. */
export async function s3Client(test) {
  return new S3Client({
    endpoint: `http://${await test.kubectl("get", "pod", "s3", "-o=jsonpath={.status.podIP}")}:7070`,
    region: "us-east-1",
    forcePathStyle: true,
    credentials: { accessKeyId: "demo", secretAccessKey: "demo-secret" },
  });
}
