using System.Runtime.InteropServices;

namespace ActorQuorum.EndToEnd.Tests.Harness;

internal static class Signals
{
    public const int Interrupt = 2;
    public const int Kill = 9;
    public const int Terminate = 15;
    public const int Continue = 18;
    public const int Stop = 19;

    private const int NoSuchProcess = 3;

    public static void Send(int processId, int signal)
    {
        if (SendSignal(processId, signal) == 0) return;

        // A process can exit by itself just before it is killed.
        (signal, Marshal.GetLastPInvokeError()).ShouldBe((Kill, NoSuchProcess));
    }

    [DllImport("libc", EntryPoint = "kill", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SendSignal(int processId, int signal);
}
