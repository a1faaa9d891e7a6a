/** `npm run model`: explores one of the models of the protocols. */
import { diskModel } from "./disks/model.ts";
import { runCommand } from "./exploration/command.ts";
import { laneModel } from "./lanes/model.ts";
import { leaseModel } from "./leases/model.ts";
import { sendModel } from "./sends/model.ts";
import { tailModel } from "./tails/model.ts";
import { replicationModel } from "./replication/model.ts";
import { transactionModel } from "./transactions/model.ts";

const models = {
  replication: replicationModel,
  disks: diskModel,
  lanes: laneModel,
  leases: leaseModel,
  sends: sendModel,
  tails: tailModel,
  transactions: transactionModel,
};

process.exitCode = runCommand(models, process.argv.slice(2));
