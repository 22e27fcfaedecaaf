using System.CommandLine;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Doctor;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;

namespace ActorQuorum.Cli.Commands.Clusters;

internal static class DoctorCommand
{
    public static Command Build()
    {
        var client = new ClientOptions(OutputFormat.Simple);
        var command = new DocumentedCommand(
            "doctor",
            "Checks all members, from versions and clocks to disks and certificates. Exits with 1 and gives advice if something is wrong.",
            "aq doctor",
            "aq doctor --endpoints 127.0.0.1:2391 -o json");
        client.AddTo(command);
        command.SetAction(async (parsed, _) =>
        {
            using var etcd = client.Connect(parsed);
            var members = await new MemberExaminer(etcd, client.Timeout(parsed)).ExamineAllAsync();
            var checks = new ClusterChecks(members, DateTimeOffset.UtcNow, etcd.Endpoints[0].CertificateEnd).Run();
            DoctorOutput.Print(checks, client.Format(parsed));
            return checks.Any(check => check.Findings.Count > 0) ? ExitCode.Failed : ExitCode.Ok;
        });
        return command;
    }
}
