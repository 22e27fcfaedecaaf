using System.ComponentModel;
using ActorQuorum.Platform.ChildProcesses;
using ActorQuorum.RoleScripting;

namespace ActorQuorum.Tests.Platform;

public sealed class WindowsCommandTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("actorquorum-").FullName;

    private WindowsCommand Shell => new([Path.Combine(_root, "first"), Path.Combine(_root, "second")], "system");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void The_first_folder_wins_and_in_it_a_program_comes_before_a_script()
    {
        Create("second", "up.exe");
        var script = Create("first", "up.cmd");
        Shell.Resolve("up", []).Arguments.ShouldBe($"/d /e:on /v:off /s /c \"\"{script}\"\"");

        var program = Create("first", "up.exe");
        Shell.Resolve("up", []).FileName.ShouldBe(program);
        Shell.Resolve("missing", []).FileName.ShouldBe("missing");
    }

    [Fact]
    public void A_PowerShell_script_runs_in_the_newest_PowerShell()
    {
        var script = Create("first", "up.ps1");
        Path.GetFileName(Shell.Resolve(script, []).FileName).ShouldBe("powershell.exe");

        var pwsh = Create("second", "pwsh.exe");
        var start = Shell.Resolve("up", ["a b"]);
        start.FileName.ShouldBe(pwsh);
        start.ArgumentList.TakeLast(3).ShouldBe(["-File", script, "a b"]);
    }

    [Theory]
    [InlineData(@"C:\plain", @"C:\plain")]
    [InlineData("", "\"\"")]
    [InlineData("a&calc", "\"a&calc\"")]
    [InlineData("\"&calc", "\"\"\"&calc\"")]
    [InlineData(@"a b\", "\"a b\\\\\"")]
    [InlineData("%PATH%", "\"%%cd:~,%PATH%%cd:~,%\"")]
    public void An_argument_of_a_batch_file_stays_text(string argument, string quoted) =>
        Shell.Resolve(Create("first", "up.BAT"), [argument]).Arguments.ShouldEndWith($"up.BAT\" {quoted}\"", Case.Sensitive);

    [Fact]
    public void A_line_break_is_refused() => Should.Throw<Win32Exception>(() => Shell.Resolve(Create("first", "up.cmd"), ["a\ncalc"]));

    [Theory]
    [InlineData("up.ps1", "", true)]
    [InlineData("up.CMD", "", true)]
    [InlineData("program", "MZ", true)]
    [InlineData("up.sh", "#!/bin/sh", false)]
    public void A_role_script_that_Windows_cannot_run_is_refused_at_the_start(string name, string text, bool isUsable) =>
        (ScriptCheck.ValidateForWindows(Create("first", name, text)) is null).ShouldBe(isUsable);

    private string Create(string folder, string name, string text = "")
    {
        var path = Path.Combine(Directory.CreateDirectory(Path.Combine(_root, folder)).FullName, name);
        File.WriteAllText(path, text);
        return path;
    }
}
