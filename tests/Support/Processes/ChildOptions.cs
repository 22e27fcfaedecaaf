using System.Diagnostics;

namespace ActorQuorum.Tests.Support;

/// <summary>How a <see cref="ChildProcess"/> starts.</summary>
public sealed record ChildOptions
{
    /// <summary>The working directory. Null keeps this process's.</summary>
    public string? Folder { get; init; }

    /// <summary>The limit of the runtime's heap.</summary>
    public long? HeapBytes { get; init; }

    /// <summary>Variables to set. A null value removes one.</summary>
    public Dictionary<string, string?> Variables { get; } = [];

    /// <summary>Gets each line of the output, which is then not kept.</summary>
    public Action<string>? OnOutput { get; init; }

    /// <summary>Gets each line of the errors, which is then not kept.</summary>
    public Action<string>? OnError { get; init; }

    public Action<ChildProcess>? OnExit { get; init; }

    internal ProcessStartInfo ToStartInfo(IReadOnlyList<string> command)
    {
        string[] words = command[0].EndsWith(".dll", StringComparison.Ordinal) ? ["dotnet", .. command] : [.. command];
        var start = new ProcessStartInfo(words[0], words[1..])
        {
            WorkingDirectory = Folder,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,

            // The test runner's own setting for the JIT would slow the start of each process.
            Environment = { ["NO_COLOR"] = "1", ["ETCDCTL_API"] = "3", ["DOTNET_TC_CallCountingDelayMs"] = null },
        };
        if (HeapBytes is { } limit) start.Environment["DOTNET_GCHeapHardLimit"] = $"{limit:x}";
        foreach (var (name, value) in Variables) start.Environment[name] = value;
        return start;
    }
}
