namespace ActorQuorum.Chaos.Platforms;

/// <summary>One way to start <c>aq</c>, such as under Wine. Paths in its arguments are relative, so they work on every platform.</summary>
internal sealed record Launcher(string Directory, params string[] Command)
{
    public ChildProcess Start(IEnumerable<string> arguments, Action<string> onLine) =>
        new([.. Command, .. arguments], new() { Folder = Directory, OnOutput = onLine, OnError = onLine });

    /// <exception cref="BrokenPromiseException">The command fails.</exception>
    public async Task RunAsync(params string[] arguments)
    {
        var lastLine = "";
        using var process = Start(arguments, line => lastLine = line);
        if (await process.WaitForExitAsync(Timeout.InfiniteTimeSpan) != 0)
            throw new BrokenPromiseException($"`{Path.GetFileName(Command[^1])} {string.Join(' ', arguments)}` failed: {lastLine}");
    }
}

/// <summary>The product has lost data, or does not work.</summary>
internal sealed class BrokenPromiseException(string message) : Exception(message);
