# SPDX-License-Identifier: GPL-2.0-only
#
# Reads the tables of configs in the module and writes the names that have an effect on a broker,
# each with the type of its value, so that the command can tell which lines of a file are of use.

/^static const struct .*kbr_topic_configs\[\]/ { field = 2 }
/^static const struct .*kbr_broker_configs\[\]/ { field = 1 }
/^} kbr_config_units\[\]/ { field = 1; units = 1 }
/^};/ { field = 0 }

field && /^\t{ "/ {
	split($0, part, "\"")
	name = part[2 * field]
	type = units ? "S64" : ""
}
field && name && match($0, /KBR_CONFIG_[A-Z0-9]+/) { type = substr($0, RSTART + 11, RLENGTH - 11) }
field && name && /UNUSED\(|KBR_CONFIG_LABEL/ { name = "" }
field && name && /},$/ {
	kind = type ~ /^[SU](32|64)$/ ? "NUMBER" : type == "BOOL" ? type : "OTHER"
	printf "\t{ \"%s\", KB_CONFIG_%s },\n", name, kind
	name = ""
}
