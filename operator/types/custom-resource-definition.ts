import { ETCD_BACKUP } from "./backup/etcd-backup.ts";
import { ETCD_BACKUP_SCHEDULE } from "./backup/etcd-backup-schedule.ts";
import { ETCD_BACKUP_STORE } from "./store/etcd-backup-store.ts";
import { ETCD_CLUSTER } from "./cluster/etcd-cluster.ts";
import { ETCD_RESTORE } from "./restore/etcd-restore.ts";
import { ETCD_USER } from "./user/etcd-user.ts";
import { GROUP, VERSION } from "./kind.ts";
import type { KindDefinition } from "./kind.ts";
import type { Schema } from "./schema/schema.ts";
import { fillDefaults } from "./schema/schema-defaults.ts";

/** Every kind of the API. */
export const KINDS: readonly KindDefinition[] = [
  ETCD_CLUSTER,
  ETCD_BACKUP,
  ETCD_BACKUP_SCHEDULE,
  ETCD_BACKUP_STORE,
  ETCD_RESTORE,
  ETCD_USER,
];

const STANDARD_PROPERTIES = {
  apiVersion: { type: "string", description: `${GROUP}/${VERSION}.` },
  kind: { type: "string", description: "The kind of the object." },
  metadata: { type: "object" },
} as const satisfies Readonly<Record<string, Schema>>;

/** Builds the CustomResourceDefinition that registers a kind with the API server. */
export function customResourceDefinition(definition: KindDefinition): object {
  const { kind, plural, singular, shortNames, schema, columns, scale } = definition;
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${GROUP}` },
    spec: {
      group: GROUP,
      scope: "Namespaced",
      names: {
        kind,
        listKind: `${kind}List`,
        plural,
        singular,
        ...(shortNames.length > 0 && { shortNames }),
        categories: ["kvorum"],
      },
      versions: [
        {
          name: VERSION,
          served: true,
          storage: true,
          schema: {
            openAPIV3Schema: withExpandedDefaults({
              ...schema,
              properties: { ...STANDARD_PROPERTIES, ...schema.properties },
            }),
          },
          subresources: { status: {}, ...(scale && { scale }) },
          additionalPrinterColumns: columns,
        },
      ],
    },
  };
}

/**
 * Returns the schema with the nested defaults filled into each default value. The API server validates an object's
 * default exactly as it is written, so `{}` would fail every rule that reads a nested field with its own default.
 */
function withExpandedDefaults(schema: Schema): Schema {
  const { items, properties, additionalProperties } = schema;
  return {
    ...schema,
    ...(schema.default !== undefined && { default: fillDefaults(schema, schema.default) }),
    ...(items && { items: withExpandedDefaults(items) }),
    ...(additionalProperties && { additionalProperties: withExpandedDefaults(additionalProperties) }),
    ...(properties && {
      properties: Object.fromEntries(
        Object.entries(properties).map(([name, property]) => [name, withExpandedDefaults(property)]),
      ),
    }),
  };
}
