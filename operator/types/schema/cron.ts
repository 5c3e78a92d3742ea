import type { Schema } from "./schema.ts";

/** A cron field: its name for error messages, and the pattern of a single value. */
interface CronField {
  readonly name: string;
  readonly value: string;
}

const CRON_FIELDS: readonly CronField[] = [
  { name: "minute", value: "[0-5]?[0-9]" },
  { name: "hour", value: "([01]?[0-9]|2[0-3])" },
  { name: "day of month", value: "(0?[1-9]|[12][0-9]|3[01])" },
  { name: "month", value: "(0?[1-9]|1[0-2]|JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC)" },
  { name: "day of week", value: "([0-7]|SUN|MON|TUE|WED|THU|FRI|SAT)" },
];

/** The predefined schedules that a CronJob accepts. */
export const CRON_MACROS = ["@hourly", "@daily", "@midnight", "@weekly", "@monthly", "@yearly", "@annually"] as const;

const fieldPattern = ({ value }: CronField): string => {
  const part = `([*]|${value}(-${value})?)(/[1-9][0-9]?)?`;
  return `${part}(,${part})*`;
};

/**
 * The pattern of a schedule: five fields (minute, hour, day of month, month, day of week) or a macro. The names of
 * months and days are in upper case, because the validation rules convert the schedule to upper case before they match
 * it.
 */
export const CRON_PATTERN = `^(${CRON_FIELDS.map(fieldPattern).join(" +")}|${CRON_MACROS.map((name) => name.toUpperCase()).join("|")})$`;

const CRON_SCHEDULE = {
  type: "string",
  maxLength: 128,
  "x-kubernetes-validations": [
    {
      rule: `self.upperAscii().matches('${CRON_PATTERN}')`,
      message:
        "schedule must be five cron fields (minute hour day-of-month month day-of-week) such as '0 */6 * * *', or @hourly, @daily, @weekly, @monthly, @yearly; set the time zone in spec.timeZone",
    },
  ],
} as const satisfies Schema;

/** Returns the schema of a field that holds a cron schedule. */
export function cronSchedule(description: string): typeof CRON_SCHEDULE & { readonly description: string } {
  const { type, ...rest } = CRON_SCHEDULE;
  return { type, description, ...rest };
}
