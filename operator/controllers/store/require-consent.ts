import { secretKind, serviceAccountKind } from "../../kube/kinds.ts";
import { keyText } from "../../kube/object-key.ts";
import type { JobProblem } from "../../plan/backup/job-outcome.ts";
import { disclosureProblem, disclosures } from "../../plan/store/disclosures.ts";
import type { EtcdBackupStore } from "../../types/store/etcd-backup-store.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { recordStore } from "./record-store.ts";

/** Thrown when a store would send a credential to a server that the credential's owner has not allowed. */
export class NoConsentError extends Error {
  override readonly name = "NoConsentError";
  readonly problem: JobProblem = { reason: "SecretNotAllowed", message: this.message };
}

/**
 * Call this before giving a pod access to a store. It records the destination, so that no pod uses one that goes
 * unreported, and throws unless the store may send its credentials.
 *
 * The author of a new cluster can mount any Secret anyway. So a restore into one needs no annotation, if the store has
 * not been edited since its creation.
 */
export async function requireConsent(
  dependencies: ControllerDependencies,
  store: EtcdBackupStore,
  isForNewCluster = false,
): Promise<void> {
  const { client, informers } = dependencies;
  const { namespace, generation } = store.metadata;
  const { keptDisclosures = [] } = await recordStore(dependencies, store);
  const requested = disclosures(store.spec);
  const presumed = isForNewCluster && generation === 1 ? requested : keptDisclosures;
  for (const disclosure of requested) {
    const key = { namespace, name: disclosure.name };
    const object = await (disclosure.kind === "Secret"
      ? client.find(secretKind, key)
      : client.find(serviceAccountKind, key));
    const credential = { metadata: object?.metadata, belongsToUser: informers.users.get(keyText(key)) !== undefined };
    const problem = disclosureProblem(store, disclosure, credential, presumed);
    if (problem !== undefined) throw new NoConsentError(problem);
  }
}
