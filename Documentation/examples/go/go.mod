// SPDX-License-Identifier: GPL-2.0-only
module example

go 1.27
