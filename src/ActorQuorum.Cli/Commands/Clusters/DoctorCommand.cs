using System.CommandLine;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Doctor;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Journals;

namespace ActorQuorum.Cli.Commands.Clusters;

/// <summary>
/// <c>aq doctor</c>: collects diagnostics from every member, runs the cluster and journal checks on them, and prints each finding with a
/// remedy.
/// </summary>
internal static class DoctorCommand
{
    public static Command Build()
    {
        var clusters = new ClusterOptions();
        var command = new DocumentedCommand(
            "doctor",
            "Diagnoses every member and suggests a remedy for each problem. The checks cover connections, versions, clocks, disks, memory, "
            + "certificates and backups. The command exits with 1 if a check fails.",
            "aq doctor",
            "aq doctor --endpoints 127.0.0.1:2391 -o json");
        command.WithClient(async (parsed, client) =>
        {
            var etcd = client.Etcd;
            var members = await new MemberExaminer(etcd, client.Timeout).ExamineAllAsync();
            List<Check> checks = [.. ClusterChecks.Run(etcd, members)];

            // Check the Akka.Persistence journals only if one of the given endpoints knows a leader and is ready (or has no readiness
            // check), because otherwise the reads would just time out.
            var membersAtEndpoints = members.Where(member => etcd.Endpoints.Any(endpoint => endpoint.Address == member.Address));
            if (membersAtEndpoints.Any(member => member is { Status.Leader: > 0, Readiness: { Failure: null } or { IsUnsupported: true } }))
                checks.AddRange(await new JournalChecks(etcd, clusters.GetValue(parsed), client.Timeout).RunAsync());
            DoctorOutput.Print(checks, client.Format);
            return checks.Any(check => check.Findings.Count > 0) ? ExitCode.Failed : ExitCode.Ok;
        });
        command.Add(clusters);
        return command;
    }
}
