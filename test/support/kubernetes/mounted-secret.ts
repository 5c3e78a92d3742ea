import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { secretText, type SecretData } from "#/operator/certificates/secret-data.ts";
import { tempFolder } from "../harness/temp-folder.ts";

/** Writes a Secret's keys to a folder as files, as the kubelet does. The folder is removed at the end of the test. */
export function mountedSecret(data: SecretData): string {
  const folder = tempFolder();
  for (const key of Object.keys(data)) writeFileSync(join(folder, key), secretText(data, key) ?? "", { mode: 0o600 });
  return folder;
}
