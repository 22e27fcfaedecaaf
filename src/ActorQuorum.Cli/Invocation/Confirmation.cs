using System.CommandLine;

namespace ActorQuorum.Cli.Invocation;

/// <summary>The <c>--yes</c> option of destructive commands, and the confirmation prompt that it skips.</summary>
internal sealed class Confirmation
{
    public Option<bool> Option { get; } = new("--yes", "-y") { Description = "Do not ask for confirmation." };

    /// <exception cref="CommandFailedException">The user did not confirm, or there is no terminal to ask.</exception>
    public void Require(ParseResult parsed, string warning)
    {
        if (parsed.GetValue(Option)) return;
        Console.WriteLine(warning);
        if (Console.IsInputRedirected)
            throw CommandFailedException.Usage("cannot ask for confirmation: use --yes. Nothing was changed.");
        Console.Write("Continue? [y/N] ");
        if (Console.ReadLine()?.Trim() is not ("y" or "Y" or "yes"))
            throw new CommandFailedException("not confirmed. Nothing was changed.");
    }
}
