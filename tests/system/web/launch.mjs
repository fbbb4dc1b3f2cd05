// SPDX-License-Identifier: GPL-2.0-only
// Starts a headless Chromium that asks no server by itself.
import { createRequire } from "node:module";

const { chromium } = createRequire(import.meta.url)(process.env.KBROKER_PLAYWRIGHT);

export const launch = executablePath => chromium.launch({
  executablePath,
  chromiumSandbox: process.getuid() !== 0,
  args: ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update",
    "--disable-sync"],
});
