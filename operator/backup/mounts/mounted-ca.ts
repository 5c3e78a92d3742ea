import { X509Certificate } from "node:crypto";
import { awaitMounted } from "./await-mounted.ts";
import { JobError } from "../job/job-error.ts";
import type { JobDependencies } from "../job/job-dependencies.ts";
import { readMountedText } from "./mounted-text.ts";

/** Reads the PEM CA certificates that verify a store's server, from the file where the kubelet has mounted them. */
export async function readMountedCA(
  dependencies: JobDependencies,
  field: "s3" | "azure",
  file: string,
): Promise<string> {
  const text = await awaitMounted(dependencies, file, () => readMountedText(dependencies.disk, file));
  if (text === undefined) {
    const advice = `create the object named in the store's spec.${field}.caCertificateRef, with the key ca.crt`;
    throw new JobError("ReferenceNotFound", `the store's CA certificate is missing: ${advice}`);
  }
  if (isCertificate(text)) return text;
  const advice = "provide PEM certificates, each from BEGIN CERTIFICATE to END CERTIFICATE";
  throw new JobError("StoreInvalid", `the store's ca.crt is not a valid certificate: ${advice}`);
}

function isCertificate(text: string): boolean {
  try {
    return new X509Certificate(text).raw.length > 0;
  } catch {
    return false;
  }
}
