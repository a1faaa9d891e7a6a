/** The form that filters the list of tasks, or the list of failed work. */
import { failedKinds } from "../../views/failed-work.ts";
import { taskStatuses } from "../../views/task-views.ts";
import type { PageProps } from "../page.ts";
import type { Choices } from "../place.ts";
import { ages } from "../work-filter.ts";
import { Choice, ChoiceForm } from "./choice.tsx";

interface WorkFilterProps extends Pick<PageProps, "choices" | "functions"> {
  readonly page: "tasks" | "failures";
}

export function WorkFilter({ page, choices, functions }: WorkFilterProps) {
  const field = (label: string, name: keyof Choices, known?: Iterable<string>) => {
    const value = choices[name] ?? "";
    // The URL may name a function that a deploy has removed.
    const options = known ? [...new Set(["", ...known, value])] : [];
    return <Choice label={label} name={name} value={value} options={options} blank="any" />;
  };
  const names = functions.map(({ name }) => name);
  return (
    <div class="card">
      <ChoiceForm page={page} action="Show">
        {field("Function", "function", names)}
        {choices.function !== undefined && field("Key", "key")}
        {field(page === "tasks" ? "Task name" : "Handler or task", "name")}
        {page === "tasks"
          ? field("Status", "status", taskStatuses)
          : field("Kind", "kind", failedKinds)}
        {field("Age", "age", ages.keys())}
      </ChoiceForm>
    </div>
  );
}
