// Goal: a person on call sees which different problems there are, and repairs all runs of one. Method: the tasks of tasks.ts.
import { expect } from "vitest";
import { task, useShop } from "./tasks.ts";

const shop = useShop();

task(shop, "list the runs that need attention", { clicks: 1 }, async ({ page, click }) => {
  await click(page.getByRole("link", { name: "Needs attention 98" }));
  await page.locator(".row").first().waitFor();
  expect(page.url()).toContain("show=look");
});
