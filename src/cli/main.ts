#!/usr/bin/env node
/** Entry point of the CLI `pulumi-microvm`. The build replaces run.js by a bundle. */
import "../base/compileCache";
import "./run";
