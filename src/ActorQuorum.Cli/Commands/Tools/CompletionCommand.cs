using System.CommandLine;
using ActorQuorum.Cli.Invocation;

namespace ActorQuorum.Cli.Commands.Tools;

/// <summary><c>aq completion</c>: prints the tab-completion script for a shell.</summary>
internal static class CompletionCommand
{
    public static Command Build()
    {
        var shell = new Argument<string>("SHELL") { Description = "The shell to print the script for." };
        shell.AcceptOnlyFromAmong(CompletionScript.Shells);
        var command = new DocumentedCommand(
            "completion",
            "Prints a script that adds tab completion to a shell.",
            "source <(aq completion bash)                          # bash, in ~/.bashrc",
            "source <(aq completion zsh)                           # zsh, in ~/.zshrc after compinit",
            "aq completion pwsh | Out-String | Invoke-Expression   # PowerShell, in $PROFILE",
            "aq completion fish | source                           # fish, in ~/.config/fish/config.fish")
        {
            shell,
        };
        command.SetAction(
            parsed => Console.Out.Write(CompletionScript.For(parsed.GetRequiredValue(shell), ThisProgram.FormatCommandLine())));
        return command;
    }
}
