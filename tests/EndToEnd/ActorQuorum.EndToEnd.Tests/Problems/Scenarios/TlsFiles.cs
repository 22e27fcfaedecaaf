using System.Security.Cryptography.X509Certificates;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.EndToEnd.Tests.Problems.Fixtures;
using ActorQuorum.Platform.Certificates;

namespace ActorQuorum.EndToEnd.Tests.Problems.Scenarios;

/// <summary>The files for TLS between members, changed under a running node.</summary>
internal static class TlsFiles
{
    public static async Task InstallShortCertificateAsync(Trial trial)
    {
        await StartAsync(trial);
        using var authority = new DevelopmentCertificateAuthority(
            X509Certificate2.CreateFromPemFile(trial.GetPath("ca.crt"), trial.GetPath("ca.key")));

        // The CA has been valid for an hour, so this certificate is in the last fifth of its lifetime.
        using var old = authority.IssueForNode("n1", ["127.0.0.1"], authority.Certificate.NotBefore, DateTimeOffset.UtcNow.AddMinutes(10));
        using var key = old.GetECDsaPrivateKey()!;
        await File.WriteAllTextAsync(trial.GetPath("n1.key"), key.ExportPkcs8PrivateKeyPem());
        await File.WriteAllTextAsync(trial.GetPath("n1.crt"), old.ExportCertificatePem());
        await trial.SeeAsync(trial.N1);
        await IssueAsync(trial);
    }

    public static async Task TruncateKeyAsync(Trial trial)
    {
        await StartAsync(trial);
        var path = trial.GetPath("n1.key");
        var key = await File.ReadAllTextAsync(path);
        await File.WriteAllTextAsync(path, key[..50]);
        await trial.SeeAsync(trial.N1);
        await File.WriteAllTextAsync(path, key);
    }

    private static async Task StartAsync(Trial trial)
    {
        trial.Create(1);
        await IssueAsync(trial);
        await File.AppendAllTextAsync(trial.N1.Member.ConfigFile, $$"""
            akka.remote.socket.tls {
              enabled = on
              certificate { path = "{{trial.GetPath("n1.crt")}}", key = "{{trial.GetPath("n1.key")}}" }
              authority.path = "{{trial.GetPath("ca.crt")}}"
            }
            """);
        await trial.StartAsync();
    }

    private static async Task IssueAsync(Trial trial)
    {
        File.Delete(trial.GetPath("n1.crt"));
        await CliProcess.SucceedAsync("certs", "n1=127.0.0.1", "--dir", trial.GetPath(""));
    }
}
