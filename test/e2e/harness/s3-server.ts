import { readFileSync } from "node:fs";
import { join } from "node:path";
import { S3Client } from "@aws-sdk/client-s3";

/** An S3 server in a pod, and the store that points to it. The helper image creates the bucket. The node has both images. */
export function s3Server({ image, helper }: { readonly image: string; readonly helper: string }): string {
  return readFileSync(join(import.meta.dirname, "s3-server.yaml"), "utf8")
    .replaceAll("HELPER-IMAGE", helper)
    .replaceAll("S3-IMAGE", image);
}

/** A client of the scenario's S3 server. The caller destroys it. */
export async function s3Client(test) {
  return new S3Client({
    endpoint: `http://${await test.kubectl("get", "pod", "s3", "-o=jsonpath={.status.podIP}")}:7070`,
    region: "us-east-1",
    forcePathStyle: true,
    credentials: { accessKeyId: "demo", secretAccessKey: "demo-secret" },
  });
}
