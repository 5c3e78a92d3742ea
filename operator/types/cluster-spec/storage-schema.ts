import { QUANTITY } from "../schema/quantity.ts";
import type { Rule, Schema } from "../schema/schema.ts";

const hasAutomaticRenewal = (storage: string): string =>
  `(has(${storage}.renewal) && ${storage}.renewal == 'Automatic')`;

/**
 * An object-level rule that keeps `storage.size` from falling below the current volume size. A size increase can be
 * reverted as long as the volumes have not been expanded. The rule does not apply with `renewal: Automatic`, which lets
 * the operator replace the volumes, or if `autoGrow.limit` covers the current size.
 *
 * The rule applies only when the size changes, so that it never blocks a status update. An increase is always accepted,
 * because a volume can be larger than requested.
 */
export const NO_VOLUME_SHRINK_RULE: Rule = {
  rule: `${hasAutomaticRenewal("self.spec.storage")} || self.spec.storage.size == oldSelf.spec.storage.size || !has(oldSelf.status) || !has(oldSelf.status.volumeSize) || !isQuantity(oldSelf.status.volumeSize) || !isQuantity(string(self.spec.storage.size)) || !quantity(string(self.spec.storage.size)).isLessThan(quantity(oldSelf.status.volumeSize)) || (isQuantity(string(oldSelf.spec.storage.size)) && !quantity(string(self.spec.storage.size)).isLessThan(quantity(string(oldSelf.spec.storage.size)))) || (has(self.spec.storage.autoGrow) && isQuantity(string(self.spec.storage.autoGrow.limit)) && !quantity(string(self.spec.storage.autoGrow.limit)).isLessThan(quantity(oldSelf.status.volumeSize)))`,
  message:
    "storage.size must not be less than the current volume size, because volumes cannot shrink: use status.volumeSize or more, or set storage.renewal to Automatic to replace the volumes",
  fieldPath: ".spec.storage.size",
};

/**
 * An object-level rule for shrinking volumes: the data must stay below 80% of the new quota, which is half of the new
 * size. The database sizes in the status can be a minute old, so the operator repeats the check.
 *
 * The one-element list makes CEL parse the quantity only once. On Kubernetes 1.29, parsing the quantity inside the loop
 * exceeds the API server's cost limit for rules, and so does `max()` on the result of `map`.
 */
export const DATA_FITS_RULE: Rule = {
  rule: `!${hasAutomaticRenewal("self.spec.storage")} || has(self.spec.storage.autoGrow) || !has(oldSelf.status) || !has(oldSelf.status.members) || !isQuantity(string(self.spec.storage.size)) || !isQuantity(string(oldSelf.spec.storage.size)) || !quantity(string(self.spec.storage.size)).isLessThan(quantity(string(oldSelf.spec.storage.size))) || (has(oldSelf.status.volumeSize) && isQuantity(oldSelf.status.volumeSize) && !quantity(string(self.spec.storage.size)).isLessThan(quantity(oldSelf.status.volumeSize))) || [quantity(string(self.spec.storage.size)).asApproximateFloat()].all(wanted, oldSelf.status.members.all(m, !has(m.dbSizeInUseBytes) || double(m.dbSizeInUseBytes) * 2.5 < wanted))`,
  message:
    "the data does not fit into storage.size: use at least 2.5 times the dbSizeInUseBytes in status.members, or delete keys and compact first",
  fieldPath: ".spec.storage.size",
};

/** `spec.storage`: the volume of each member. */
export const STORAGE = {
  type: "object",
  description: "The persistent volume of each member.",
  default: {},
  properties: {
    size: {
      ...QUANTITY,
      description:
        "The volume size. You can increase it if the StorageClass allows expansion. A value below the current volume size needs renewal: Automatic.",
      default: "10Gi",
      "x-kubernetes-validations": [
        {
          rule: "isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('256Mi'))",
          message: "storage.size must be a quantity of at least 256Mi, such as 10Gi: the WAL alone needs 128Mi",
        },
      ],
    },
    storageClassName: {
      type: "string",
      description:
        "The StorageClass of the volumes. Defaults to the default StorageClass. A change needs renewal: Automatic.",
      maxLength: 253,
    },
    renewal: {
      type: "string",
      description:
        "With Automatic, the operator replaces each volume that has another StorageClass, is too large, cannot be expanded, or is of another generation. It replaces one member at a time, deletes the old PVC, and needs three members. Defaults to Disabled.",
      enum: ["Automatic", "Disabled"],
    },
    generation: {
      type: "integer",
      format: "int32",
      description:
        "Increase this number to replace all volumes, for example to move to other zones. An increase needs renewal: Automatic.",
      minimum: 0,
    },
    autoGrow: {
      type: "object",
      description:
        "Expands the volumes by half when the database reaches 80% of its quota, and keeps the quota at half of the volume. Each growth restarts the members one at a time. The StorageClass must allow expansion.",
      required: ["limit"],
      properties: { limit: { ...QUANTITY, description: "The largest size to which the operator expands a volume." } },
    },
  },
  "x-kubernetes-validations": [
    {
      // The old value of `renewal` also counts, so that a change that set both fields can be reverted in one step.
      rule: `${hasAutomaticRenewal("self")} || ${hasAutomaticRenewal("oldSelf")} || (has(self.storageClassName) ? self.storageClassName : '') == (has(oldSelf.storageClassName) ? oldSelf.storageClassName : '')`,
      message:
        "storage.storageClassName is immutable: revert the change, or set storage.renewal to Automatic to replace the volumes",
      fieldPath: ".storageClassName",
    },
    {
      rule: `${hasAutomaticRenewal("self")} || !has(self.generation) || self.generation <= (has(oldSelf.generation) ? oldSelf.generation : 0)`,
      message: "a higher storage.generation replaces all volumes: set storage.renewal to Automatic to allow that",
      fieldPath: ".generation",
    },
  ],
} as const satisfies Schema;
