// SPDX-License-Identifier: GPL-2.0-only
// picture.mjs CHROMIUM URL TOKEN FILE: watch the page until its graphs are full, and print it, down to
// the queues, as a PDF.
import { launch } from "./launch.mjs";

const [, , executablePath, url, token, path] = process.argv;
const WIDTH = 1100;

const browser = await launch(executablePath);
try {
  const page = await browser.newPage({ viewport: { width: WIDTH, height: 900 } });
  await page.goto(`${url}/#${token}`);
  await page.locator("#groups tbody tr").first().waitFor();
  await page.locator("#queues tbody tr").first().waitFor();
  // The server takes a sample when the page asks. The first ones have no rates, and must leave the graph.
  await page.waitForTimeout(310000);
  const start = await page.locator(".line").first().evaluate(line => line.getBBox().x);
  if (start > 3) throw new Error(`the graphs are not full: they begin at ${start} of 300`);

  const { y } = await page.locator("#processes-part").boundingBox();
  await page.emulateMedia({ media: "screen" });
  await page.pdf({ path, width: WIDTH, height: Math.floor(y), pageRanges: "1", printBackground: true });
} finally {
  await browser.close();
}
