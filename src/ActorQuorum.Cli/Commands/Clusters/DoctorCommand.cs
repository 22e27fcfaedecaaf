using System.CommandLine;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Doctor;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Journals;
using ActorQuorum.Cli.Output;

namespace ActorQuorum.Cli.Commands.Clusters;

/// <summary>
/// <c>aq doctor</c>: collects diagnostics from every member, runs the cluster and journal checks on them, and prints each finding with a
/// remedy.
/// </summary>
internal static class DoctorCommand
{
    public static Command Build()
    {
        var client = new ClientOptions(OutputFormat.Simple);
        var clusters = new ClusterOptions();
        var command = new DocumentedCommand(
            "doctor",
            "Diagnoses every member and suggests a remedy for each problem. The checks cover connections, versions, clocks, disks, memory, "
            + "certificates and backups. The command exits with 1 if a check fails.",
            "aq doctor",
            "aq doctor --endpoints 127.0.0.1:2391 -o json")
        {
            client, clusters,
        };
        command.SetAction(async (parsed, _) =>
        {
            using var etcd = client.Connect(parsed);
            var timeout = client.Timeout(parsed);
            var members = await new MemberExaminer(etcd, timeout).ExamineAllAsync();
            List<Check> checks = [.. ClusterChecks.Run(etcd, members)];

            // Check the Akka.Persistence journals only if one of the given endpoints knows a leader and is ready (or has no readiness
            // check), because otherwise the reads would just time out.
            var membersAtEndpoints = members.Where(member => etcd.Endpoints.Any(endpoint => endpoint.Address == member.Address));
            if (membersAtEndpoints.Any(member => member is { Status.Leader: > 0, Readiness: { Failure: null } or { IsUnsupported: true } }))
                checks.AddRange(await new JournalChecks(etcd, clusters.GetValue(parsed), timeout).RunAsync());
            DoctorOutput.Print(checks, client.Format(parsed));
            return checks.Any(check => check.Findings.Count > 0) ? ExitCode.Failed : ExitCode.Ok;
        });
        return command;
    }
}
