import { expect, test } from "vitest";
import type { Job } from "#/operator/resources/kubernetes-objects.ts";
import { everyJob } from "#/test/support/operator/operator-jobs.ts";
import { BUCKET } from "#/test/support/operator/operator-objects.ts";

const JOB_RESOURCES = { requests: { cpu: "100m" }, limits: { cpu: "2", memory: "512Mi", "ephemeral-storage": "4Gi" } };
const MEMBER_RESOURCES = { requests: { memory: "2Gi" }, limits: { memory: "2Gi" } };

function resourcesOf({ spec }: Job) {
  const { initContainers = [], containers } = spec.template.spec;
  return [...initContainers, ...containers].map(({ resources }) => resources);
}

test("the store's spec.jobs.resources applies to every container of every Job", () => {
  const jobs = Object.values(everyJob({ ...BUCKET, jobs: { resources: JOB_RESOURCES } }));
  expect(jobs.flatMap(resourcesOf)).toEqual(Array.from({ length: 7 }, () => JOB_RESOURCES));
});

test("without spec.jobs.resources, no Job has a limit", () => {
  const all = Object.values(everyJob(BUCKET)).flatMap(resourcesOf);
  expect(all.filter((resources) => resources?.limits)).toEqual([]);
});

test("the container that builds the first member's data keeps the member's resources, so its node fits the member", () => {
  const { restore } = everyJob({ ...BUCKET, jobs: { resources: JOB_RESOURCES } }, { resources: MEMBER_RESOURCES });
  expect(resourcesOf(restore)).toEqual([JOB_RESOURCES, MEMBER_RESOURCES]);
});
