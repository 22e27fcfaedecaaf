using System.Diagnostics;
using SharpFuzz;

namespace ActorQuorum.Fuzz.Tests.Running;

/// <summary>A copy of this program whose decoders report the branches that they take.</summary>
internal static class InstrumentedCopy
{
    private static readonly string[] s_assemblies =
    [
        "ActorQuorum.Core.dll", "ActorQuorum.Abstractions.dll", "ActorQuorum.dll", "ActorQuorum.Server.dll", "ActorQuorum.Voting.dll",
        "Google.Protobuf.dll",
    ];

    /// <summary>Runs the copy with these arguments. Returns its exit code.</summary>
    public static int Run(IEnumerable<string> arguments)
    {
        var copy = Directory.CreateTempSubdirectory("actorquorum-fuzz-");
        try
        {
            foreach (var file in Directory.GetFiles(AppContext.BaseDirectory))
                File.Copy(file, Path.Combine(copy.FullName, Path.GetFileName(file)));
            foreach (var assembly in s_assemblies)
                Fuzzer.Instrument(Path.Combine(copy.FullName, assembly), static _ => true, Options.Value);
            using var program = Process.Start(
                "dotnet", [Path.Combine(copy.FullName, Path.GetFileName(typeof(InstrumentedCopy).Assembly.Location)), .. arguments]);
            program.WaitForExit();
            return program.ExitCode;
        }
        finally
        {
            copy.Delete(recursive: true);
        }
    }
}
