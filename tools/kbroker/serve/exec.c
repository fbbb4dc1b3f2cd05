// SPDX-License-Identifier: GPL-2.0-or-later
/* program.h for the command, which does without libslirp. */
#include "host/loader.h"
#include "kbroker.h"
#include "program.h"

int kb_serve_run(int argc, char **argv)
{
	(void)argc;
	(void)argv;
	return kb_program_exec("kbroker-serve",
			       "install the package kbroker-serve, which 'make serve-deb' builds");
}

int kb_serve_exec(int argc, char **argv)
{
	return kb_serve_run(argc, argv);
}

int kb_serve_status(int argc, char **argv)
{
	return kb_serve_run(argc, argv);
}

int kb_serve_ready(int argc, char **argv)
{
	return kb_serve_run(argc, argv);
}

int kb_serve_logs(int argc, char **argv)
{
	return kb_serve_run(argc, argv);
}

int kb_serve_advertise(int argc, char **argv)
{
	return kb_serve_run(argc, argv);
}

int kb_serve_node(int argc, char **argv)
{
	return kb_serve_run(argc, argv);
}

int kb_serve_token(int argc, char **argv)
{
	return kb_serve_run(argc, argv);
}

int kb_serve_shrink(int argc, char **argv)
{
	return kb_serve_run(argc, argv);
}

int kb_serve_inside(char **line, int argc, char **argv)
{
	(void)line;
	return kb_serve_run(argc, argv);
}
