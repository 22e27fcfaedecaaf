using System.ComponentModel;
using System.Runtime.InteropServices;

namespace ActorQuorum.Chaos.Driver;

/// <summary>One run of the member program. Disposing it kills the process.</summary>
internal sealed class MemberProcess(int member, string name, bool isFounder, ChildProcess process) : IDisposable
{
    private const int ContinueSignal = 18;
    private const int StopSignal = 19;
    private const int NoSuchProcess = 3;

    public int Member => member;

    public string Name => name;

    /// <summary>Whether the process starts a new Akka.Cluster instead of joining one.</summary>
    public bool IsFounder => isFounder;

    public int? ExitCode => process.HasExited ? process.ExitCode : null;

    public void Pause() => Send(StopSignal);

    public void Resume() => Send(ContinueSignal);

    public void Dispose() => process.Dispose();

    [DllImport("libc", EntryPoint = "kill", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SendSignal(int processId, int signal);

    private void Send(int signal)
    {
        if (!process.HasExited && SendSignal(process.Id, signal) != 0 && Marshal.GetLastPInvokeError() is not NoSuchProcess and var error)
            throw new Win32Exception(error);
    }
}
