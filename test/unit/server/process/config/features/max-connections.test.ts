import { expect, test } from "vitest";
import { computeMaxConnections } from "#/server/process/config/features/max-connections.ts";

test.each([
  [256, { clientConnections: 99, peerConnections: 25 }],
  [400, { clientConnections: 200, peerConnections: 40 }],
  [1024, { clientConnections: 637, peerConnections: 102 }],
  [1_048_576, { clientConnections: 837_756, peerConnections: 1024 }],
  [64, { clientConnections: 16, peerConnections: 16 }],
])(
  "gives clients and peers their shares of %i open files, leaving the rest for the WAL and the store",
  (maxOpenFiles, expected) => {
    expect(computeMaxConnections(maxOpenFiles)).toEqual(expected);
  },
);

test("each I/O thread takes five descriptors from the clients", () => {
  expect(computeMaxConnections(1024, 32).clientConnections).toBe(computeMaxConnections(1024).clientConnections - 160);
});
