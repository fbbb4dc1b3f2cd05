# SPDX-License-Identifier: GPL-2.0-only
#
# Turns the configuration reference into the source of kbroker-configs(7). It needs sed -E -z.

s/=+\nConfiguration\n=+\n/===============\
kbroker-configs\
===============\
\
-------------------------------------\
configs of topics, groups and brokers\
-------------------------------------\
\
:Manual section: 7\
:Manual group: kbroker\
\
DESCRIPTION\
===========\
/

# A terminal cannot follow links.
s/`([^`<]*[^`<[:space:]])[[:space:]]+<[^>]*>`__/\1/g

s/$/\
SEE ALSO\
========\
\
**kbroker-topic**\\ (8), **kbroker-group**\\ (8), **kbroker-broker**\\ (8)\
/
