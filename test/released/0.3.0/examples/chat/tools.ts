/** The tools that the model may call. */
import { z } from "zod";
import type { ToolCall } from "./conversation.ts";

interface Tool<Input> {
  readonly name: string;
  readonly description: string;
  readonly input: z.ZodType<Input>;
  readonly needsApproval: boolean;
  run(
    input: Input,
    step: { idempotencyKey: string; signal: AbortSignal },
  ): Promise<string> | string;
}

const getTime: Tool<{ timeZone: string }> = {
  name: "get_time",
  description: "Tells the date and time in an IANA time zone.",
  input: z.object({ timeZone: z.string() }),
  needsApproval: false,
  run: ({ timeZone }) => new Date().toLocaleString("en-GB", { timeZone }),
};

const sendMail: Tool<{ to: string; text: string }> = {
  name: "send_mail",
  description: "Sends an email.",
  input: z.object({ to: z.email(), text: z.string() }),
  needsApproval: true,
  run(mail, { idempotencyKey }) {
    // Call your mail service here. With the key, it sends once even if the step is repeated.
    console.log("mail", idempotencyKey, mail);
    return `The mail to ${mail.to} was printed in the terminal.`;
  },
};

const tools: readonly Tool<unknown>[] = [getTime, sendMail];

export const toolDefinitions = tools.map(({ name, description, input }) => ({
  type: "function" as const,
  function: { name, description, parameters: z.toJSONSchema(input) },
}));

/** Returns the tool of a call and its checked input. Throws if the model has made a mistake. */
export function parseCall(call: ToolCall): { tool: Tool<unknown>; input: unknown } {
  const tool = tools.find(({ name }) => name === call.name);
  if (!tool) throw new Error(`there is no tool ${call.name}`);
  const { data, error } = tool.input.safeParse(JSON.parse(call.arguments || "{}"));
  if (error) throw new Error(z.prettifyError(error));
  return { tool, input: data };
}
